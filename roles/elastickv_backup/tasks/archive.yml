---
- name: Create the directory of the archive
  ansible.builtin.file:
    path: "{{ elastickv_backup_archive_path }}"
    state: directory
    owner: "{{ elastickv_user_id }}"
    group: "{{ elastickv_user_id }}"
    mode: "0700"
  when: elastickv_backup_archive_path | length > 0

# The container that has locked the directory archives the changes. The others wait until it fails.
- name: Start or remove the container that archives every change
  vars:
    __elastickv_backup_tls: "{{ _elastickv_tls_mode != 'off' }}"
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
      {{ [elastickv_backup_archive_path ~ ':/archive', elastickv_data_path ~ ':/var/lib/elastickv:ro']
      + ([_elastickv_tls_path ~ ':/run/tls:ro'] if __elastickv_backup_tls else []) }}
    env: "{{ _elastickv_node | elastickv.cluster.elastickv_tls_environment if __elastickv_backup_tls else {} }}"
    command: [archive, /archive, --address, "{{ _elastickv_addresses.values() | join(',') }}", --keep, "{{ elastickv_backup_archive_days | int * 24 }}h"]
    command_handling: correct
    comparisons: {volumes: strict}
  register: __elastickv_backup_archiver

- name: Tell the cluster that it has no archive any more
  ansible.builtin.command:
    argv: [docker, exec, "{{ elastickv_container_name }}", /app, archive, --forget]
  changed_when: true
  when:
    - not elastickv_backup_archive_path
    - __elastickv_backup_archiver is changed
    - not ansible_check_mode
