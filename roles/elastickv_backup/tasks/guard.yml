---
- name: Find out whether another cluster uses the backups
  ansible.builtin.import_tasks: survey.yml

- name: Refuse to create a cluster that would take them over
  vars:
    _elastickv_problems: "{{ _elastickv_backup_in_archive | elastickv.cluster.elastickv_backup_obstacles(_elastickv_backup_in_repository) }}"
    _elastickv_outcome: No cluster was created, and the backups were only read
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: refuse
  when: _elastickv_problems | length > 0
  run_once: true
