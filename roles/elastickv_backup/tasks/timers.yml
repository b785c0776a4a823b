---
- name: Install restic
  ansible.builtin.import_tasks: restic.yml

- name: Write the units
  elastickv.cluster.elastickv_files:
    files:
      - {path: "{{ elastickv_backup_scratch_path }}", state: directory, owner: "{{ elastickv_user_id }}", mode: "0700"}
      - path: "{{ _elastickv_backup_units }}-create.service"
        content: "{{ lookup('ansible.builtin.template', 'service.j2', template_vars={'job': 'create'}) }}"
      - path: "{{ _elastickv_backup_units }}-verify.service"
        content: "{{ lookup('ansible.builtin.template', 'service.j2', template_vars={'job': 'verify'}) }}"
      - path: "{{ _elastickv_backup_units }}-create.timer"
        content: "{{ lookup('ansible.builtin.template', 'timer.j2', template_vars={'job': 'create'}) }}"
      - path: "{{ _elastickv_backup_units }}-verify.timer"
        content: "{{ lookup('ansible.builtin.template', 'timer.j2', template_vars={'job': 'verify'}) }}"

- name: Check whether the machine can read the repository
  ansible.builtin.command:
    argv: "{{ _elastickv_restic + ['cat', 'config', '--no-lock'] }}"
  register: __elastickv_backup_checked
  changed_when: false
  failed_when: false

- name: Create the repository
  vars:
    __elastickv_backup_answers: "{{ ansible_play_hosts | map('extract', hostvars) | map(attribute='__elastickv_backup_checked', default={}) | list }}"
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
  when: not ansible_check_mode and __elastickv_backup_checked.rc != 0

- name: Record in the repository that this cluster is in charge of it
  ansible.builtin.command:
    argv: "{{ _elastickv_with_restic + [_elastickv_backup_program, 'take-charge'] + _elastickv_backup_options }}"
  register: __elastickv_backup_charge
  changed_when: "'has taken charge' in __elastickv_backup_charge.stdout"
  run_once: true
  when: not ansible_check_mode

- name: Start the timers
  ansible.builtin.systemd_service:
    name: "elastickv-backup-{{ item }}.timer"
    enabled: true
    state: started
    daemon_reload: "{{ item == 'create' }}"
  loop: [create, verify]
  when: not ansible_check_mode
