---
- name: Create the machines
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Remove the files of the previous run
      ansible.builtin.file:
        path: "{{ molecule_build }}"
        state: absent

    - name: Create the directories of this run
      ansible.builtin.file:
        path: "{{ item }}"
        state: directory
        mode: "0755"
      loop: ["{{ molecule_build }}/results", "{{ molecule_build }}/drills", "{{ molecule_build }}/shared", "{{ molecule_keys }}"]

    - name: Create the SSH keys
      ansible.builtin.command:
        argv: [ssh-keygen, -q, -t, ed25519, -N, "", -C, "{{ molecule_prefix }}", -f, "{{ molecule_keys }}/{{ item }}"]
        creates: "{{ molecule_keys }}/{{ item }}"
      loop: [login, host_key]

    - name: Write the host key of the machines to known_hosts
      ansible.builtin.copy:
        content: "{{ molecule_net }}.* {{ lookup('ansible.builtin.file', molecule_keys ~ '/host_key.pub') }}\n"
        dest: "{{ molecule_keys }}/known_hosts"
        mode: "0644"

    - name: Create the network
      community.docker.docker_network:
        name: "{{ molecule_prefix }}"
        ipam_config:
          - subnet: "{{ molecule_net }}.0/24"
            gateway: "{{ molecule_gateway }}"

    - name: Start the machines
      ansible.builtin.include_tasks: tasks/machines.yml
      vars:
        molecule_machines: "{{ groups['all'] }}"

- name: Wait until the machines are ready
  hosts: elastickv:elastickv_monitoring:molecule_others
  gather_facts: false
  tasks:
    - name: Wait until the machines are ready
      ansible.builtin.include_tasks: tasks/ready.yml
