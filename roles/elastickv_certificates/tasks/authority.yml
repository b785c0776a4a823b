---
- name: Create the CA
  delegate_to: localhost
  become: false
  vars:
    ansible_become: false
    # With pipelining, Ansible writes the arguments of a module, and so a decrypted key, into no temporary file.
    ansible_pipelining: true
  run_once: true
  block:
    # The module would replace a key that Ansible Vault has encrypted.
    - name: Create the key of the CA
      community.crypto.openssl_privatekey:
        path: "{{ __elastickv_certificates_authority }}/ca.key"
        type: ECC
        curve: secp256r1
        mode: "0600"
      when: (__elastickv_certificates_authority ~ '/ca.key') is not exists

    - name: Create the request for the certificate of the CA
      community.crypto.openssl_csr_pipe:
        privatekey_content: "{{ lookup('ansible.builtin.file', __elastickv_certificates_authority ~ '/ca.key') }}"
        common_name: "Elastickv {{ __elastickv_certificates_authority | basename }}"
        use_common_name_for_san: false
        basic_constraints: ["CA:TRUE", "pathlen:0"]
        basic_constraints_critical: true
        key_usage: [keyCertSign, cRLSign]
        key_usage_critical: true
      register: __elastickv_certificates_request

    - name: Create the certificate of the CA
      community.crypto.x509_certificate:
        path: "{{ __elastickv_certificates_authority }}/ca.crt"
        provider: selfsigned
        privatekey_content: "{{ lookup('ansible.builtin.file', __elastickv_certificates_authority ~ '/ca.key') }}"
        csr_content: "{{ __elastickv_certificates_request.csr }}"
        selfsigned_not_before: "-1d"
        selfsigned_not_after: +3650d
