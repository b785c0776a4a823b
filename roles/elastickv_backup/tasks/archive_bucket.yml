---
- name: Compare the password and the access keys of the archive with the inventory
  ansible.builtin.include_tasks:
    file: archive_access.yml
    apply: {check_mode: true}
  vars:
    __elastickv_backup_only_trying: true
    _elastickv_archive_access: "{{ _elastickv_backup_archive_files }}"

# site.yml only tries what is new, so that it also works while the bucket is away.
- name: Try the settings of the archive before they replace the present ones
  vars:
    _elastickv_archive_access: /run/{{ elastickv_container_name }}-archive-trial
  when:
    - not ansible_check_mode
    - >-
      __elastickv_backup_changes_secrets | default(false) or __elastickv_backup_access_written.before | length > 0
      or elastickv_backup_archive_path | trim not in __elastickv_backup_archiver.container.Config.Cmd | default([])
  block:
    - name: Write the settings for the trial
      ansible.builtin.include_tasks: archive_access.yml
      vars:
        __elastickv_backup_only_trying: true

    - name: Try to write to the archive
      ansible.builtin.command:
        argv: "{{ _elastickv_backup_archive_command + ['--check', '--json'] }}"
      register: __elastickv_backup_bucket
      changed_when: false

    - name: Warn about missing settings of the bucket
      vars:
        __elastickv_backup_warnings: "{{ (__elastickv_backup_bucket.stdout | from_json).warnings }}"
      ansible.builtin.debug:
        msg: "{{ __elastickv_backup_warnings | map('regex_replace', '^', 'WARNING: ') | list }}"
      when: __elastickv_backup_warnings | length > 0
  always:
    - name: Remove the settings for the trial
      elastickv.cluster.elastickv_files:
        files: [{path: "{{ _elastickv_archive_access }}", state: absent}]
      changed_when: false

- name: Use the settings of the archive
  vars:
    _elastickv_archive_access: "{{ _elastickv_backup_archive_files }}"
  block:
    - name: Write the settings of the archive
      ansible.builtin.include_tasks: archive_access.yml

    # The machine has both passwords by now, so its archiver can start before and after this.
    - name: Change the password of the archive
      ansible.builtin.command:
        argv: "{{ _elastickv_backup_archive_command + ['--changePassword', '--json'] }}"
      register: __elastickv_backup_password_change
      changed_when: __elastickv_backup_password_change.rc == 0 and (__elastickv_backup_password_change.stdout | from_json).changed
      when:
        - elastickv_backup_previous_password | default('', true) | string | length > 0
        - __elastickv_backup_changes_secrets | default(false)
        - not ansible_check_mode

- name: Find out when the settings of the archive were written
  ansible.builtin.find:
    paths: "{{ _elastickv_backup_archive_files }}"
  register: __elastickv_backup_access
