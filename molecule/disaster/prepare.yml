---
- name: Start the registry
  ansible.builtin.import_playbook: ../shared/registry.yml

- name: Start the object storage
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Write its users
      vars:
        molecule_users:
          - name: writer
            credentials: [{accessKey: writer, secretKey: "{{ molecule_keys_of_the_writer.AWS_SECRET_ACCESS_KEY }}"}]
            actions: [Read, List, Write]
          - name: owner
            credentials: [{accessKey: owner, secretKey: "{{ molecule_keys_of_the_owner.AWS_SECRET_ACCESS_KEY }}"}]
            actions: [Admin, Read, List, Write]
          - name: reader
            credentials: [{accessKey: reader, secretKey: "{{ molecule_keys_of_the_reader.AWS_SECRET_ACCESS_KEY }}"}]
            actions: [Read, List]
      ansible.builtin.copy:
        content: "{{ {'identities': molecule_users} | to_json }}"
        dest: "{{ molecule_build }}/registry/s3.json"
        mode: "0644"

    - name: Start SeaweedFS with the address and the certificate of the registry
      community.docker.docker_container:
        name: "{{ molecule_prefix }}-storage"
        image: molecule-node:bookworm-full
        pull: never
        network_mode: container:{{ molecule_prefix }}-registry
        command: >-
          /weed server -dir=/data -ip=127.0.0.1 -ip.bind=0.0.0.0 -master.telemetry=false -master.peers=none -master.volumeSizeLimitMB=256
          -volume.max=100 -volume.minFreeSpace=10MiB -s3 -s3.config=/etc/registry/s3.json -s3.port.iceberg=0 -s3.port.https=8443
          -s3.cert.file=/etc/registry/registry.crt -s3.key.file=/etc/registry/registry.key
        volumes:
          - "{{ (ansible_playbook_python | dirname ~ '/weed') | realpath }}:/weed:ro"
          - "{{ molecule_build }}/registry:/etc/registry:ro"
          - "{{ molecule_prefix }}-storage:/data"

    - name: Wait until it accepts connections
      ansible.builtin.wait_for:
        host: "{{ molecule_net }}.2"
        port: 8443
        timeout: 120

    - name: Create the bucket, with Object Lock
      ansible.builtin.command:
        argv: "{{ molecule_bucket + ['create'] }}"
        chdir: "{{ molecule_project }}"
      environment: "{{ molecule_keys_of_the_owner }}"
      register: molecule_created
      until: molecule_created.rc == 0
      retries: 10
      delay: 2
      changed_when: true
