---
- name: Find out when the service was started
  ansible.builtin.command:  # noqa: command-instead-of-module - the module has only whole seconds
    argv: [systemctl, show, --value, --property=ExecMainStartTimestamp, --timestamp=us+utc, "{{ __elastickv_monitoring_service.name }}"]
  register: __elastickv_monitoring_started
  changed_when: false

- name: Find the files that were written since
  ansible.builtin.command:
    argv: >-
      {{ ['find', '/etc/default/' ~ __elastickv_monitoring_service.name] + __elastickv_monitoring_service.files
      + ['-newermt', __elastickv_monitoring_started.stdout] }}
    chdir: "{{ elastickv_monitoring_path }}"
  register: __elastickv_monitoring_newer
  changed_when: false
  when: __elastickv_monitoring_started.stdout not in ['', 'n/a']

- name: Start the service, or restart it with its new files
  ansible.builtin.systemd_service:
    name: "{{ __elastickv_monitoring_service.name }}"
    enabled: true
    state: "{{ 'restarted' if __elastickv_monitoring_newer.stdout | default('') else 'started' }}"
