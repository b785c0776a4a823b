---
- name: Start the proof
  ansible.builtin.import_playbook: proof_start.yml
  vars: {elastickv_proof_title: Update of the cluster}

- name: Check the inventory and the hosts
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  roles:
    - role: elastickv.cluster.elastickv_preflight
  tasks:
    - name: Check the image
      ansible.builtin.import_role:
        name: elastickv.cluster.elastickv_image
        tasks_from: preflight
      tags: [containers]
  # These checks run with any tags, because nothing may be changed before. Only --skip-tags preflight disables them.
  tags: [preflight, always]

- name: Prepare the machines
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  tags: [containers]
  roles:
    - role: elastickv.cluster.elastickv_docker_engine
      tags: [docker]
    - role: elastickv.cluster.elastickv_image
      tags: [image, node]
    - role: elastickv.cluster.elastickv_data_directory
      tags: [node]
    - role: elastickv.cluster.elastickv_firewall
      tags: [firewall]
  tasks:
    - name: Issue and renew the certificates of the nodes
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_certificates
      # Check mode cannot create the keys that the other tasks need.
      when: _elastickv_tls_mode != 'off' and not ansible_check_mode
      tags: [node]

- name: Run the nodes
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  roles:
    - role: elastickv.cluster.elastickv_members
      tags: [node, containers]
    - role: elastickv.cluster.elastickv_node
      tags: [node, containers]
  tasks:
    - name: Start the nodes as processes
      ansible.builtin.import_role:
        name: elastickv.cluster.elastickv_node
        tasks_from: process_start
      tags: [processes, never]

- name: Keep the backups working
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  tags: [backup, containers]
  tasks:
    - name: Update the timers and the archive
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_backup
        tasks_from: update
        apply: {tags: [backup, containers]}
      when: elastickv_backup_repository | default('') | length > 0

- name: Verify the cluster
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  roles:
    - role: elastickv.cluster.elastickv_verify
      tags: [verify]
    - role: elastickv.cluster.elastickv_report
      tags: [report]
  post_tasks:
    - name: Show what to try next
      vars:
        __elastickv_client: >-
          redis-cli{{ ' --askpass' if elastickv_redis_password else '' }}{{
          ' --tls --cacert ' ~ elastickv_tls_authority ~ '/ca.crt' if elastickv_tls | bool and elastickv_tls_required | bool else '' }}
        __elastickv_servers: >-
          {{ _elastickv_nodes | selectattr('host', 'in', ansible_play_hosts) | map(attribute='redis')
          | map('regex_replace', '^\[?(.*?)\]?:([0-9]+)$', '-h \1 -p \2') }}
      ansible.builtin.debug:
        msg:
          - "Write through one node and read through another:"
          - "  {{ __elastickv_client }} {{ __elastickv_servers | first }} SET greeting hello"
          - "  {{ __elastickv_client }} {{ __elastickv_servers | last }} GET greeting"
          - "Then stop two nodes while a client works: playbooks/drill.yml (make cluster-drill)."
      run_once: true
      tags: [report]

- name: Finish the proof
  ansible.builtin.import_playbook: proof_finish.yml
