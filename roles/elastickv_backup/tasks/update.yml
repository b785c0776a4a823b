---
# site.yml uses this, too, because the timers and the archive depend on the image, the members and TLS.
- name: Check that an encrypted node has its key
  vars:
    __elastickv_backup_keyless: "{{ inventory_hostname | elastickv.cluster._elastickv_missing_key_problems(_elastickv_host | default({})) }}"
  ansible.builtin.fail:
    msg: "The backups were not changed. {{ __elastickv_backup_keyless | first }}"
  when: __elastickv_backup_keyless | length > 0

- name: Encrypt the directories of the backups and the archive
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_encryption
  when: _elastickv_encrypted

- name: Set up the timers once per machine
  ansible.builtin.include_tasks: timers.yml
  when: _elastickv_keeps_machine and _elastickv_backup_timers

# After a restore with the password of another cluster, the machines keep the settings that they have.
- name: Record in the repository of the timers that this cluster is in charge of it
  vars:
    __elastickv_backup_with_timers: "{{ _elastickv_facts.items() | selectattr('1.files.timer') | map('first') | list }}"
  ansible.builtin.command:
    argv: "{{ _elastickv_backup_take_charge }}"
  register: __elastickv_backup_kept_charge
  changed_when: "'has taken charge' in __elastickv_backup_kept_charge.stdout"
  # The program of an earlier release has no records, and needs none.
  failed_when: __elastickv_backup_kept_charge.rc != 0 and 'invalid choice' not in __elastickv_backup_kept_charge.stderr
  when: not _elastickv_backup_timers and inventory_hostname in __elastickv_backup_with_timers[:1]

- name: Set up the archive once per machine
  ansible.builtin.include_tasks: archive.yml
  when:
    - _elastickv_keeps_machine and (elastickv_backup_archive_path | length > 0 or __elastickv_backup_may_remove | default(false))
    - _elastickv_backup_timers or not _elastickv_backup_archive_in_bucket
