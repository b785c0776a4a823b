---
- name: Check whether the machine makes backups
  ansible.builtin.stat:
    path: "{{ _elastickv_backup_units }}-create.timer"
  register: __elastickv_backup_timer

- name: Stop the timers
  ansible.builtin.systemd_service:
    name: "{{ _elastickv_backup_units | basename }}-{{ item }}.timer"
    enabled: false
    state: stopped
  loop: [create, verify]
  when: __elastickv_backup_timer.stat.exists

- name: Remove the units, the program and the settings
  elastickv.cluster.elastickv_files:
    files:
      - {path: "{{ _elastickv_backup_units }}-create.service", state: absent}
      - {path: "{{ _elastickv_backup_units }}-verify.service", state: absent}
      - {path: "{{ _elastickv_backup_units }}-verify.timer", state: absent}
      - {path: "{{ _elastickv_backup_program }}", state: absent}
      - {path: "{{ _elastickv_restic_file }}", state: absent}
      - {path: "{{ _elastickv_backup_units }}-create.timer", state: absent}
