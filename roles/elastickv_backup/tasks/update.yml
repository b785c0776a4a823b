---
# site.yml uses this, too, because the timers and the archive depend on the image, the members and TLS.
- name: Set up the timers once per machine
  ansible.builtin.include_tasks: timers.yml
  when: _elastickv_keeps_machine and _elastickv_backup_timers

- name: Set up the archive once per machine
  ansible.builtin.include_tasks: archive.yml
  when: _elastickv_keeps_machine and (elastickv_backup_archive_path | length > 0 or __elastickv_backup_may_remove | default(false))
