---
# The registry is Debian's docker-registry with TLS. Its certificate is signed by a private certificate authority.
- name: Start a registry and push the image
  hosts: localhost
  gather_facts: false
  vars:
    molecule_registry: "{{ molecule_net }}.2"
    molecule_tls: "{{ molecule_build }}/registry"
  tasks:
    - name: Create the directory for the registry's files
      ansible.builtin.file:
        path: "{{ molecule_tls }}"
        state: directory
        mode: "0755"

    - name: Create the certificate authority
      ansible.builtin.command:
        argv:
          [openssl, req, -x509, -newkey, ec, -pkeyopt, "ec_paramgen_curve:prime256v1", -nodes, -days, "2", -subj, /CN=molecule,
           -keyout, "{{ molecule_tls }}/ca.key", -out, "{{ molecule_tls }}/ca.crt"]
        creates: "{{ molecule_tls }}/ca.crt"

    - name: Create the registry's certificate
      ansible.builtin.command:
        argv:
          [openssl, req, -x509, -newkey, ec, -pkeyopt, "ec_paramgen_curve:prime256v1", -nodes, -days, "2", -subj, /CN=registry,
           -addext, "subjectAltName=IP:{{ molecule_registry }}", -addext, "basicConstraints=critical,CA:FALSE",
           -CA, "{{ molecule_tls }}/ca.crt", -CAkey, "{{ molecule_tls }}/ca.key",
           -keyout, "{{ molecule_tls }}/registry.key", -out, "{{ molecule_tls }}/registry.crt"]
        creates: "{{ molecule_tls }}/registry.crt"

    - name: Write the configuration of the registry
      ansible.builtin.copy:
        content: |
          version: 0.1
          storage: {filesystem: {rootdirectory: /var/lib/registry}}
          http:
            addr: :5000
            tls: {certificate: /etc/registry/registry.crt, key: /etc/registry/registry.key}
        dest: "{{ molecule_tls }}/config.yml"
        mode: "0644"

    - name: Start the registry
      community.docker.docker_container:
        name: "{{ molecule_prefix }}-registry"
        image: molecule-node:bookworm-full
        pull: never
        command: [/usr/bin/docker-registry, serve, /etc/registry/config.yml]
        volumes:
          - "{{ molecule_tls }}:/etc/registry:ro"
          - "{{ molecule_prefix }}-registry:/var/lib/registry"
        # Docker does not check the certificate of a registry on loopback, so the controller can push without it.
        published_ports: ["127.0.0.1::5000"]
        networks:
          - name: "{{ molecule_prefix }}"
            ipv4_address: "{{ molecule_registry }}"
        networks_cli_compatible: true
      register: molecule_started

    - name: Wait until the registry accepts connections
      ansible.builtin.wait_for:
        host: "{{ molecule_registry }}"
        port: 5000
        timeout: 30

    - name: Push the image to the registry
      vars:
        molecule_tag: "127.0.0.1:{{ molecule_started.container.NetworkSettings.Ports['5000/tcp'][0].HostPort }}/elastickv:molecule"
      block:
        - name: Tag the image for the registry
          ansible.builtin.command:
            argv: [docker, tag, "molecule-elastickv:built", "{{ molecule_tag }}"]
          changed_when: true

        - name: Push the image
          ansible.builtin.command:
            argv: [docker, push, "{{ molecule_tag }}"]
          register: molecule_pushed
          changed_when: true
      always:
        - name: Remove the tag
          ansible.builtin.command:
            argv: [docker, rmi, "{{ molecule_tag }}"]
          changed_when: true

    - name: Write the digest of the image to a file
      ansible.builtin.copy:
        content: "{{ molecule_pushed.stdout | regex_search('digest: (sha256:[0-9a-f]{64})', '\\1') | first }}"
        dest: "{{ molecule_build }}/digest"
        mode: "0644"

- name: Install the certificate authority on the machines
  hosts: all
  gather_facts: false
  vars:
    molecule_trust: "/etc/docker/certs.d/{{ molecule_net }}.2:5000"
  tasks:
    - name: Create the directory for the certificate
      ansible.builtin.file:
        path: "{{ molecule_trust }}"
        state: directory
        mode: "0755"

    - name: Copy the certificate
      ansible.builtin.copy:
        src: "{{ molecule_build }}/registry/ca.crt"
        dest: "{{ molecule_trust }}/ca.crt"
        mode: "0644"
