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

- name: Write the program and the settings of restic
  elastickv.cluster.elastickv_files:
    files:
      - {path: "{{ elastickv_config_path }}", state: directory}
      - {path: "{{ _elastickv_restic_file }}", content: "{{ lookup('ansible.builtin.template', 'backup.env.j2') }}", mode: "0600"}
      - {path: "{{ _elastickv_backup_program }}", content: "{{ lookup('ansible.builtin.file', 'elastickv_backup.py', rstrip=false) }}", mode: "0755"}
  no_log: true
