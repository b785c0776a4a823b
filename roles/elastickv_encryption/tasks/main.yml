---
- name: Gather the facts of the host
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: gather
  when: not _elastickv_gathered

- name: Install fscrypt
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: packages
  vars:
    _elastickv_packages: [fscrypt]
  when: not _elastickv_host.programs.fscrypt and _elastickv_keeps_machine

- name: Run the step
  ansible.builtin.import_tasks: run.yml
