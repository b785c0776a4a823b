---
- name: Write the alerts, the targets and the secrets
  ansible.builtin.include_tasks: files.yml
  when: not elastickv_monitoring_install | bool

- name: Install Prometheus and Alertmanager
  ansible.builtin.include_tasks: install.yml
  when: elastickv_monitoring_install | bool
