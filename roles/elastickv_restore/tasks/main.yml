---
- name: Check what would be replaced
  ansible.builtin.include_tasks: preflight.yml

- name: Choose the host that begins the new cluster
  ansible.builtin.set_fact:
    _elastickv_restore_host: "{{ ansible_play_hosts | first }}"

- name: Show what would change
  ansible.builtin.debug:
    msg: "{{ _elastickv_restore_host }} would restore the backup and begin a new cluster; check mode does not read the backup"
  changed_when: true
  run_once: true
  when: ansible_check_mode

- name: Replace the data
  when: not ansible_check_mode
  block:
    # While the cluster still runs, so that a damaged backup or a wrong password causes no outage.
    - name: Restore the backup beside the present data
      ansible.builtin.include_tasks: source.yml
      when: inventory_hostname == _elastickv_restore_host

    - name: Stop all nodes
      ansible.builtin.include_tasks: stop.yml

    - name: Move the present data aside
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_members
        tasks_from: set_aside
      when: __elastickv_restore_state.data.state not in ['absent', 'empty']

    - name: Use the restored data
      ansible.builtin.command:
        argv: [sh, -c, "mv aside-restored/* . && rmdir aside-restored"]
        chdir: "{{ elastickv_data_path }}"
      changed_when: true
      when: inventory_hostname == _elastickv_restore_host

    - name: Begin the new cluster
      ansible.builtin.include_tasks: begin.yml
