---
- name: Delete a sixth of the data, and return its space
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Delete the data
      ansible.builtin.include_tasks: tasks/client.yml
      vars: {molecule_action: expire}

    - name: Wait until the nodes have written the deletions to their database files
      elastickv.cluster.elastickv_info:
        container: "{{ elastickv_container_name }}"
        nodes: "{{ _elastickv_addresses }}"
      register: molecule_before
      until: molecule_before.nodes | map(attribute='reclaimable_bytes', default=0) | min > molecule_megabytes * 1000000 / 6
      retries: 60
      delay: 5
      run_once: true

    - name: Run defrag.yml
      ansible.builtin.include_tasks: ../shared/tasks/change.yml
      vars:
        molecule_drill: defrag
        molecule_change: defrag.yml
        molecule_arguments: ["{{ molecule_playbooks }}/defrag.yml"]

    - name: Check that the file of every node has shrunk
      elastickv.cluster.elastickv_info:
        container: "{{ elastickv_container_name }}"
        nodes: "{{ _elastickv_addresses }}"
      register: molecule_after
      failed_when: molecule_after.nodes | map(attribute='state_bytes') | max >= molecule_before.nodes | map(attribute='state_bytes') | min
      run_once: true
