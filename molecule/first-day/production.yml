---
# The machines in the group molecule_others are those of docs/production.md. tests/docs/production.py runs the commands of the page.
- name: Follow the path to production
  hosts: localhost
  gather_facts: false
  vars:
    molecule_reader: "{{ molecule_build }}/reader"
    molecule_storage: "{{ molecule_net }}.2"
    molecule_storage_keys: {AWS_ACCESS_KEY_ID: owner, AWS_SECRET_ACCESS_KEY: only-for-molecule-owns}
  tasks:
    - name: Write the user of the object storage
      vars:
        molecule_user:
          name: owner
          credentials: [{accessKey: owner, secretKey: "{{ molecule_storage_keys.AWS_SECRET_ACCESS_KEY }}"}]
          actions: [Admin, Read, List, Write]
      ansible.builtin.copy:
        content: "{{ {'identities': [molecule_user]} | to_json }}"
        dest: "{{ molecule_build }}/s3.json"
        mode: "0644"

    - name: Start SeaweedFS
      community.docker.docker_container:
        name: "{{ molecule_prefix }}-storage"
        image: molecule-node:bookworm-full
        pull: never
        command: >-
          /weed server -dir=/data -ip=127.0.0.1 -ip.bind=0.0.0.0 -master.telemetry=false -master.peers=none -master.volumeSizeLimitMB=256
          -volume.max=100 -volume.minFreeSpace=10MiB -s3 -s3.config=/s3.json -s3.port.iceberg=0
        volumes:
          - "{{ (ansible_playbook_python | dirname ~ '/weed') | realpath }}:/weed:ro"
          - "{{ molecule_build }}/s3.json:/s3.json:ro"
          - "{{ molecule_prefix }}-storage:/data"
        networks:
          - name: "{{ molecule_prefix }}"
            ipv4_address: "{{ molecule_storage }}"
        networks_cli_compatible: true

    - name: Wait until it accepts connections
      ansible.builtin.wait_for:
        host: "{{ molecule_storage }}"
        port: 8333
        timeout: 120

    - name: Create the bucket
      ansible.builtin.command:
        argv: ["{{ ansible_playbook_python }}", -m, tests.kit.clients.bucket, "http://{{ molecule_storage }}:8333", elastickv, create]
        chdir: "{{ molecule_project }}"
      environment: "{{ molecule_storage_keys }}"
      register: molecule_created
      until: molecule_created.rc == 0
      retries: 10
      delay: 2
      changed_when: true

    - name: Create the directories that step 1 leaves
      ansible.builtin.file:
        path: "{{ molecule_reader }}/{{ item }}"
        state: directory
        mode: "0755"
      loop: [dist, .ansible]

    - name: Give the image the name that it has in a release, and add the installed collection
      vars:
        molecule_page: "{{ lookup('ansible.builtin.file', molecule_project ~ '/docs/production.md') }}"
        molecule_archive: "{{ molecule_reader }}/{{ molecule_page | regex_search('(?<=elastickv_image_archive: ).*') }}"
        molecule_sum: "{{ lookup('ansible.builtin.file', molecule_home ~ '/files/SHA256SUMS').split()[0] }}"
      block:
        - name: Link the image and the collection
          ansible.builtin.file:
            src: "{{ item.key }}"
            dest: "{{ item.value }}"
            state: link
          loop:
            - {key: "{{ molecule_home }}/files/image.tar.gz", value: "{{ molecule_archive }}"}
            - {key: "{{ molecule_build }}/collections", value: "{{ molecule_reader }}/.ansible/collections"}

        - name: Write the checksum of the image
          ansible.builtin.copy:
            content: "{{ molecule_sum }}  {{ molecule_archive | basename }}\n"
            dest: "{{ molecule_reader }}/dist/SHA256SUMS"
            mode: "0644"

    - name: Run the commands of the page
      ansible.builtin.command:
        argv:
          - env
          - --ignore-environment
          - LANG=C.UTF-8
          - PATH={{ ansible_playbook_python | dirname }}:/usr/bin:/bin
          - ANSIBLE_SSH_COMMON_ARGS=-F {{ molecule_build }}/ssh_config
          # The path of a socket may have only about 100 characters.
          - ANSIBLE_SSH_CONTROL_PATH_DIR={{ lookup('ansible.builtin.env', 'HOME') }}/.ansible/cp
          - AWS_EC2_METADATA_DISABLED=true
          - AWS_ACCESS_KEY_ID={{ molecule_storage_keys.AWS_ACCESS_KEY_ID }}
          - AWS_SECRET_ACCESS_KEY={{ molecule_storage_keys.AWS_SECRET_ACCESS_KEY }}
          - "{{ ansible_playbook_python }}"
          - -m
          - tests.docs.production
          - "{{ molecule_reader }}"
          - "{{ molecule_net }}"
          - s3:http://{{ molecule_storage }}:8333/elastickv
        chdir: "{{ molecule_project }}"
      register: molecule_path
      changed_when: true

    - name: Show their output
      ansible.builtin.debug:
        msg: "{{ molecule_path.stdout_lines }}"

    - name: Check that the output is as the page says
      ansible.builtin.assert:
        that:
          - "'3 of 3 nodes answer' in molecule_path.stdout"
          - "'Give these URLs to applications' in molecule_path.stdout"
          - "'OK' in molecule_path.stdout_lines"
          - "'Alertmanager has sent a notification' in molecule_path.stdout"
          - "'from the archive, as it was at' in molecule_path.stdout"
          - "'This was a rehearsal' in molecule_path.stdout"
          - molecule_path.stdout_lines | last == 'hello'
        quiet: true

    - name: Write the result
      ansible.builtin.include_tasks: ../shared/tasks/record_result.yml
      vars:
        molecule_case: path-to-production
        molecule_attempt: the commands of docs/production.md, from the example inventory to a rehearsed recovery
        molecule_verdict: the spare machine has the key
