---
# Whoever skips the checks of the hosts has not agreed to take over backups.
- name: Find out whether a cluster is going to be created
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: observe
    rolespec_validate: false
  when: not _elastickv_gathered | bool

- name: Find out whether another cluster uses the backups
  ansible.builtin.include_tasks: survey.yml
  when: _elastickv_decision.bootstrap

- name: Refuse to create a cluster that would take over the backups of another cluster
  vars:
    _elastickv_problems: "{{ _elastickv_backup_in_archive | elastickv.cluster._elastickv_backup_obstacles(_elastickv_backup_in_repository) }}"
    _elastickv_outcome: No cluster was created, and the backups were only read
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: refuse
  when: _elastickv_decision.bootstrap and _elastickv_problems | length > 0
  run_once: true
