---
- name: Issue a certificate for the applications, as in docs/tls.md
  ansible.builtin.command:
    argv: "{{ ['openssl'] + item }}"
    chdir: "{{ molecule_build }}"
    stdin: extendedKeyUsage=clientAuth
    creates: client.crt
  loop:
    - [req, -newkey, ec, -pkeyopt, "ec_paramgen_curve:prime256v1", -nodes, -subj, /CN=client, -keyout, client.key, -out, client.csr]
    - [x509, -req, -in, client.csr, -CA, authority/ca.crt, -CAkey, authority/ca.key, -days, "2", -extfile, /dev/stdin, -out, client.crt]
