---
# Installs restic and writes its settings. The roles elastickv_backup and elastickv_restore need both.
- name: Create the directory for the settings
  ansible.builtin.file:
    path: "{{ elastickv_config_path }}"
    state: directory
    owner: root
    group: root
    mode: "0755"

- name: Check whether restic is installed
  ansible.builtin.stat:
    path: /usr/bin/restic
  register: __elastickv_backup_restic

- name: Install restic
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: packages
  vars:
    _elastickv_packages: [restic]
  when:
    - not __elastickv_backup_restic.stat.exists
    - not ansible_check_mode

- name: Write the settings of restic
  ansible.builtin.template:
    src: backup.env.j2
    dest: "{{ _elastickv_restic_file }}"
    owner: root
    group: root
    mode: "0600"
  no_log: true
