---
- name: Install restic
  ansible.builtin.include_tasks: restic.yml

- name: Create the directory for the verification
  ansible.builtin.file:
    path: "{{ elastickv_backup_scratch_path }}"
    state: directory
    owner: "{{ elastickv_user_id }}"
    group: "{{ elastickv_user_id }}"
    mode: "0700"

- name: Write the program
  ansible.builtin.copy:
    src: elastickv_backup.py
    dest: /usr/local/sbin/elastickv-backup
    owner: root
    group: root
    mode: "0755"

- name: Write the units
  vars:
    __elastickv_backup_wait: >-
      {{ groups['elastickv'].index(inventory_hostname)
      * (elastickv_backup_delay_seconds if item.1 == 'create' else elastickv_backup_verify_delay_seconds) }}
  ansible.builtin.template:
    src: "{{ item.0 }}.j2"
    dest: "/etc/systemd/system/elastickv-backup-{{ item.1 }}.{{ item.0 }}"
    owner: root
    group: root
    mode: "0644"
  loop: "{{ ['service', 'timer'] | product(['create', 'verify']) }}"
  loop_control:
    label: "{{ item.1 }}.{{ item.0 }}"

- name: Check whether the machine can read the repository
  ansible.builtin.command:
    argv: "{{ _elastickv_restic + ['cat', 'config'] }}"
  register: __elastickv_backup_checked
  changed_when: false
  failed_when: false
  when: not ansible_check_mode

- name: Create the repository
  ansible.builtin.command:
    argv: "{{ _elastickv_restic + ['init'] }}"
  changed_when: true
  run_once: true
  when:
    - not ansible_check_mode
    - ansible_play_hosts | map('extract', hostvars, ['__elastickv_backup_checked', 'rc']) | select('equalto', 0) | list | length == 0

- name: Check that every machine can read the repository
  ansible.builtin.command:
    argv: "{{ _elastickv_restic + ['cat', 'config'] }}"
  changed_when: false
  when:
    - not ansible_check_mode
    - __elastickv_backup_checked.rc != 0

- name: Start the timers
  ansible.builtin.systemd_service:
    name: "elastickv-backup-{{ item }}.timer"
    enabled: true
    state: started
    daemon_reload: true
  loop: [create, verify]
  when: not ansible_check_mode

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
