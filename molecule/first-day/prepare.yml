---
- name: Install the collection from its archive
  ansible.builtin.import_playbook: ../shared/install_collection.yml

- name: Prepare the directory of an operator
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Install the oldest and the newest ansible-core
      ansible.builtin.command:
        argv: ["{{ ansible_playbook_python }}", ansible_versions.py, "{{ molecule_ansibles }}"]
      register: molecule_versions
      changed_when: true

    - name: Show their versions
      ansible.builtin.debug:
        msg: "{{ molecule_versions.stdout_lines | select('match', 'ansible .core') | list }}"

    - name: Write the inventory, and the settings that playbooks/README.md recommends
      vars:
        molecule_readme: "{{ lookup('ansible.builtin.file', molecule_project ~ '/playbooks/README.md') }}"
        molecule_sums: "{{ lookup('ansible.builtin.file', molecule_project ~ '/build/molecule/image/SHA256SUMS') }}"
      elastickv.cluster.elastickv_files:
        files:
          - {path: "{{ molecule_home }}/files", state: directory}
          - {path: "{{ molecule_home }}/hosts.ini", content: "{{ lookup('ansible.builtin.file', 'hosts.ini') }}\n"}
          - {path: "{{ molecule_home }}/ansible.cfg", content: "{{ molecule_readme.split('```ini')[1].split('```')[0] }}"}
          - {path: "{{ molecule_home }}/files/SHA256SUMS", content: "{{ molecule_sums.split()[0] }}  image.tar.gz\n"}
          - path: "{{ molecule_build }}/ssh_config"
            content: |
              {% for host in groups['elastickv'] %}
              Host {{ host }}
                HostName {{ hostvars[host].ansible_host }}
              {% endfor %}
              Host *
                IdentityFile {{ molecule_keys }}/login
                UserKnownHostsFile {{ molecule_keys }}/known_hosts

    - name: Add the image, and the collections that this one depends on
      vars:
        molecule_docker: "{{ lookup('ansible.builtin.pipe', ansible_playbook_python ~ ' -c ' ~ molecule_find | quote) }}"
        molecule_find: import ansible_collections.community as found; print(*found.__path__)
      ansible.builtin.file:
        src: "{{ item.key }}"
        dest: "{{ item.value }}"
        state: link
      loop:
        - key: "{{ query('ansible.builtin.fileglob', molecule_project ~ '/build/molecule/image/*.tar.gz') | first }}"
          value: "{{ molecule_home }}/files/image.tar.gz"
        - key: "{{ molecule_docker }}"
          value: "{{ molecule_build }}/collections/ansible_collections/community"

- name: Make the machines like new ones
  hosts: elastickv
  gather_facts: false
  tasks:
    - name: Write /etc/hosts as Debian's installer does
      ansible.builtin.copy:
        content: |
          127.0.0.1 localhost
          127.0.1.1 {{ inventory_hostname }}
          {% for host in groups['elastickv'] if host != inventory_hostname %}
          {{ hostvars[host].ansible_host }} {{ host }}
          {% endfor %}
        dest: /etc/hosts
        mode: "0644"
        unsafe_writes: true

    - name: Let a machine with Debian 13 lack the command docker, and use containerd's image store
      when: inventory_hostname == 'db-2.example'
      block:
        - name: Remove the package that docker.io only recommends
          ansible.builtin.command:
            argv: [dpkg, --purge, docker-cli]
          changed_when: true

        - name: Choose the image store
          elastickv.cluster.elastickv_files:
            files:
              - {path: /etc/docker, state: directory}
              - {path: /etc/docker/daemon.json, content: "{{ {'features': {'containerd-snapshotter': true}} | to_json }}"}
