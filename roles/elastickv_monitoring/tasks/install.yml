---
- name: Give Alertmanager a password
  ansible.builtin.include_tasks: password.yml

# The packages start both programs at once, so their addresses must already be known. apt keeps existing settings.
- name: Write the command lines
  elastickv.cluster.elastickv_files:
    files:
      - path: "/etc/default/{{ item.key }}"
        content: |
          # Ansible writes this file.
          ARGS="{{ item.value }}"
  loop: "{{ __elastickv_monitoring_arguments | dict2items }}"
  loop_control:
    label: "{{ item.key }}"
  vars:
    __elastickv_monitoring_arguments:
      prometheus: >-
        --config.file={{ elastickv_monitoring_path }}/prometheus.yml --web.listen-address={{ elastickv_monitoring_address }}
        --storage.tsdb.retention.time={{ elastickv_monitoring_retention }}
      prometheus-alertmanager: >-
        --config.file={{ elastickv_monitoring_path }}/alertmanager.yml --web.listen-address={{ elastickv_monitoring_alertmanager_address }}
        --web.config.file={{ elastickv_monitoring_path }}/alertmanager-web.yml --cluster.listen-address=

- name: Check whether the packages are installed
  ansible.builtin.stat:
    path: "/usr/bin/{{ item }}"
  loop: [prometheus, prometheus-alertmanager]
  register: __elastickv_monitoring_installed

- name: Install the packages
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: packages
  vars:
    _elastickv_packages: [prometheus, prometheus-alertmanager]
  when:
    - __elastickv_monitoring_installed.results | rejectattr('stat.exists') | length > 0
    - not ansible_check_mode

- name: Let Prometheus read the password of Alertmanager
  ansible.builtin.file:
    path: "{{ elastickv_monitoring_path }}/alertmanager.password"
    owner: prometheus
  when: not ansible_check_mode

- name: Write the alerts, the targets and the secrets
  ansible.builtin.include_tasks: files.yml

- name: Write the configuration
  ansible.builtin.include_tasks: configuration.yml

- name: Start Prometheus and Alertmanager
  ansible.builtin.include_tasks: start.yml
  loop:
    - {name: prometheus, files: [prometheus.yml, rules/elastickv.yml]}
    - {name: prometheus-alertmanager, files: [alertmanager.yml, alertmanager-web.yml]}
  loop_control:
    loop_var: __elastickv_monitoring_service
    label: "{{ __elastickv_monitoring_service.name }}"
  when: not ansible_check_mode
