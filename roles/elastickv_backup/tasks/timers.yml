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
    dest: "{{ _elastickv_backup_program }}"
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
    argv: "{{ _elastickv_restic + ['cat', 'config', '--no-lock'] }}"
  register: __elastickv_backup_checked
  changed_when: false
  failed_when: false
  when: not ansible_check_mode

- name: Create the repository
  vars:
    __elastickv_backup_answers: "{{ ansible_play_hosts | map('extract', hostvars) | map(attribute='__elastickv_backup_checked', default={}) }}"
  ansible.builtin.command:
    argv: "{{ _elastickv_restic + ['init'] }}"
  changed_when: true
  run_once: true
  when:
    - not ansible_check_mode
    - 0 not in __elastickv_backup_answers | map(attribute='rc', default=1)
    # Before restic 0.17, every error has the exit code 1.
    - __elastickv_backup_checked.rc == 10 or 'Is there a repository at the following location' in __elastickv_backup_checked.stderr

- name: Check that every machine can read the repository
  ansible.builtin.command:
    argv: "{{ _elastickv_restic + ['cat', 'config', '--no-lock'] }}"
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
