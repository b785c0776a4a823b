---
- name: Find the nodes of other clusters on the machines
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: gather

# An interrupted run may have left a node stopped. Its turn is the first one.
- name: Get the status of the cluster
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: status
  run_once: true

- name: Maintain one machine after the other
  ansible.builtin.include_tasks: turns.yml
  vars:
    __elastickv_node_chosen: "{{ ansible_play_hosts }}"
    __elastickv_node_work: maintain_one.yml
  when: not ansible_check_mode

- name: Spread the leaders of all clusters over the machines again
  ansible.builtin.include_tasks: spread.yml
  vars:
    __elastickv_node_all_clusters: true
  when: _elastickv_shares_machines and not ansible_check_mode
