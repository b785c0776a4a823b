---
- name: Create the directory of the archive
  ansible.builtin.file:
    path: "{{ elastickv_backup_archive_path }}"
    state: directory
    owner: "{{ elastickv_user_id }}"
    group: "{{ elastickv_user_id }}"
    mode: "0700"
  when: elastickv_backup_archive_path | length > 0 and not _elastickv_backup_archive_in_bucket

- name: Inspect the container of the archiver
  community.docker.docker_container_info:
    name: "{{ elastickv_container_name }}-archive"
  register: __elastickv_backup_archiver

- name: Give the machine access to the bucket
  ansible.builtin.include_tasks: archive_bucket.yml
  when: _elastickv_backup_archive_in_bucket

# Otherwise, its reports would count for the next one. The container shows that this is still to be done, so it goes last.
- name: Stop archiving to a location that is no longer in the inventory
  vars:
    __elastickv_backup_running: "{{ __elastickv_backup_archiver.container }}"
  when:
    - __elastickv_backup_archiver.exists and __elastickv_backup_may_remove | default(false) and not ansible_check_mode
    - elastickv_backup_archive_path | trim not in __elastickv_backup_running.Config.Cmd | select('ne', '/archive')
    - elastickv_backup_archive_path ~ ':/archive:rw' not in __elastickv_backup_running.HostConfig.Binds
  block:
    - name: Stop the archiver
      community.docker.docker_container:
        name: "{{ elastickv_container_name }}-archive"
        state: stopped

    - name: Tell the cluster that it has no archive any more
      ansible.builtin.command:
        argv: [docker, exec, "{{ elastickv_container_name }}", /app, archive, --forget]
      changed_when: true

# The container that has the lock archives the changes. The others wait until it fails.
- name: Start or remove the archiver
  vars:
    __elastickv_backup_tls: "{{ _elastickv_tls_mode != 'off' }}"
    __elastickv_backup_place: >-
      {{ _elastickv_backup_archive_files ~ ':/run/archive:ro' if _elastickv_backup_archive_in_bucket else elastickv_backup_archive_path ~ ':/archive' }}
    __elastickv_backup_written: "{{ __elastickv_backup_access.files | map(attribute='mtime') | list if _elastickv_backup_archive_in_bucket else [] }}"
  community.docker.docker_container:
    name: "{{ elastickv_container_name }}-archive"
    image: "{{ elastickv_image }}"
    pull: never
    state: "{{ 'started' if elastickv_backup_archive_path else 'absent' }}"
    restart_policy: unless-stopped
    network_mode: host
    user: "{{ elastickv_user_id }}:{{ elastickv_user_id }}"
    cap_drop: [ALL]
    read_only: true
    security_opts: [no-new-privileges]
    healthcheck: {test: [NONE]}
    log_driver: "{{ elastickv_node_log_driver }}"
    log_options: "{{ elastickv_node_log_options }}"
    volumes: >-
      {{ [__elastickv_backup_place, elastickv_data_path ~ ':/var/lib/elastickv:ro']
      + ([_elastickv_tls_path ~ ':/run/tls:ro'] if __elastickv_backup_tls else []) }}
    env: "{{ _elastickv_node | elastickv.cluster._elastickv_tls_environment if __elastickv_backup_tls else {} }}"
    env_file: "{{ _elastickv_backup_archive_files ~ '/environment' if __elastickv_backup_written else omit }}"
    # It reads its password and keys when it starts, so it is replaced if they are newer.
    labels: "{{ {'org.elastickv.access': __elastickv_backup_written | max | string} if __elastickv_backup_written else omit }}"
    command:
      - archive
      - "{{ elastickv_backup_archive_path | trim if _elastickv_backup_archive_in_bucket else '/archive' }}"
      - --address
      - "{{ _elastickv_addresses.values() | join(',') }}"
      - --keep
      - "{{ elastickv_backup_archive_days | int * 24 }}h"
    command_handling: correct
    comparisons: {volumes: strict}

- name: Remove the password and the access keys of a former archive
  elastickv.cluster.elastickv_files:
    files: [{path: "{{ _elastickv_backup_archive_files }}", state: absent}]
  when: not _elastickv_backup_archive_in_bucket
