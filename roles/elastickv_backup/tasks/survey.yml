---
# Sets _elastickv_backup_in_archive and _elastickv_backup_in_repository on all hosts. Only the first host looks, and needs no Docker.
- name: Install the packages with which the first host reads the archive and the backup repository
  vars:
    _elastickv_packages: >-
      {{ (['python3-botocore'] if _elastickv_backup_surveyed_archive | elastickv.cluster._elastickv_in_bucket and not _elastickv_host.botocore else [])
      + (['restic'] if elastickv_backup_repository | default('') and not _elastickv_host.programs.restic else []) }}
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: packages
  when: inventory_hostname == ansible_play_hosts | first and _elastickv_packages | length > 0

- name: List the clusters in the archive
  elastickv.cluster.elastickv_archive_info:
    location: "{{ _elastickv_backup_surveyed_archive }}"
    environment: "{{ elastickv_backup_environment }}"
  register: _elastickv_backup_in_archive
  # Check mode installs nothing.
  when: >-
    _elastickv_backup_surveyed_archive | length > 0
    and (not ansible_check_mode or _elastickv_host.botocore or not _elastickv_backup_surveyed_archive | elastickv.cluster._elastickv_in_bucket)
  run_once: true

- name: List the clusters in the backup repository
  elastickv.cluster.elastickv_restic:
    step: list
    settings: "{{ _elastickv_backup_settings }}"
  register: _elastickv_backup_in_repository
  when: elastickv_backup_repository | default('') | length > 0
  run_once: true
