---
- name: Gather the facts of the host
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: gather
  when: not _elastickv_gathered

- name: Install restic
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: packages
  vars:
    _elastickv_packages: [restic]
  when: not _elastickv_host.programs.restic
