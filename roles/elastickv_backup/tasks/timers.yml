---
- name: Install restic
  ansible.builtin.import_tasks: install.yml

- name: Test the new backup settings on every machine before they replace the old settings
  any_errors_fatal: true
  vars:
    __elastickv_backup_hosts: "{{ _elastickv_nodes | map(attribute='host') | list }}"
    __elastickv_backup_machines: >-
      {{ dict(__elastickv_backup_hosts | zip(__elastickv_backup_hosts | map('extract', hostvars)
      | map(attribute='__elastickv_backup_tried', default={}))) }}
  block:
    - name: Try the settings of restic
      elastickv.cluster.elastickv_restic:
        step: try
        settings: "{{ _elastickv_backup_settings }}"
        optional: true
      register: __elastickv_backup_tried

    - name: Create the repository, or add the new password to it
      elastickv.cluster.elastickv_restic:
        step: prepare
        settings: "{{ _elastickv_backup_settings }}"
        machines: "{{ __elastickv_backup_machines }}"
      register: __elastickv_backup_prepared
      # A machine that has mounted the directory, if there is one.
      delegate_to: >-
        {{ __elastickv_backup_machines | dict2items | selectattr('value.disk', 'defined') | sort(attribute='value.disk')
        | map(attribute='key') | first | default(inventory_hostname) }}
      run_once: true

    - name: Try the new repository or the new password
      elastickv.cluster.elastickv_restic:
        step: try
        settings: "{{ _elastickv_backup_settings }}"
      when: not ansible_check_mode and not __elastickv_backup_tried.ready

- name: Write the program and the settings of restic
  ansible.builtin.import_tasks: settings.yml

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

- name: Record in the repository that this cluster is in charge of it
  ansible.builtin.command:
    argv: "{{ _elastickv_backup_take_charge }}"
  register: __elastickv_backup_charge
  changed_when: "'has taken charge' in __elastickv_backup_charge.stdout"
  run_once: true
  when: not ansible_check_mode

- name: Start the timers
  ansible.builtin.systemd_service:
    name: "{{ _elastickv_backup_units | basename }}-{{ item }}.timer"
    enabled: true
    state: started
    daemon_reload: "{{ item == 'create' }}"
  loop: [create, verify]
  when: not ansible_check_mode

- name: Remove the previous password from the repository, when all machines have the new one
  elastickv.cluster.elastickv_restic:
    step: retire
    settings: "{{ _elastickv_backup_settings }}"
  run_once: true
  when: not ansible_check_mode and groups['elastickv'] | difference(ansible_play_hosts) | length == 0
