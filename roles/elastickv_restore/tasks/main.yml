---
- name: Check what would be replaced
  ansible.builtin.import_tasks: preflight.yml

- name: Show what would change
  ansible.builtin.debug:
    msg: "{{ ansible_play_hosts | first }} would restore the backup and begin a new cluster; check mode does not read the backup"
  changed_when: true
  run_once: true
  when: ansible_check_mode

- name: Replace the data
  when: not ansible_check_mode
  vars:
    _elastickv_restore_host: "{{ ansible_play_hosts_all | first }}"
  block:
    # While the cluster still runs, so that a damaged backup, a wrong password or a wrong flag causes no outage.
    - name: Check the flags
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_node
        tasks_from: check

    - name: Restore the backup beside the present data
      ansible.builtin.include_tasks: source.yml
      when: inventory_hostname == _elastickv_restore_host

    - name: Stop all nodes
      ansible.builtin.import_tasks: stop.yml

    - name: Move the present data aside, and use the restored data
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_data_directory
        tasks_from: set_aside
      vars:
        _elastickv_data_directory_replacement: "{{ 'aside-restored' if inventory_hostname == _elastickv_restore_host else '' }}"

    - name: Begin the new cluster
      ansible.builtin.import_tasks: begin.yml
