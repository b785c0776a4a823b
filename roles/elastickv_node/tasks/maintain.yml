---
- name: Wait until the cluster is healthy
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: gate
  run_once: true

- name: Maintain one machine after the other
  ansible.builtin.include_tasks: turns.yml
  vars:
    __elastickv_node_chosen: "{{ ansible_play_hosts }}"
    __elastickv_node_work: maintain_one.yml
  when: not ansible_check_mode
