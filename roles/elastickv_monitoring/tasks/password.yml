---
# Alertmanager needs a password, or every user of the machine could silence alerts, and on Debian 12 read the URL of a webhook.
- name: Check whether Alertmanager has a password
  ansible.builtin.stat:
    path: "{{ elastickv_monitoring_path }}/alertmanager-web.yml"
  register: __elastickv_monitoring_web

- name: Create the password of Alertmanager
  when: not __elastickv_monitoring_web.stat.exists and not ansible_check_mode
  block:
    - name: Install htpasswd
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv
        tasks_from: packages
      vars:
        _elastickv_packages: [apache2-utils]

    - name: Choose a random password
      ansible.builtin.set_fact:
        __elastickv_monitoring_password: "{{ lookup('ansible.builtin.password', '/dev/null', length=32, chars=['ascii_letters', 'digits']) }}"
      no_log: true

    - name: Calculate its hash
      ansible.builtin.command:
        argv: [htpasswd, -niB, prometheus]
        stdin: "{{ __elastickv_monitoring_password }}"
      register: __elastickv_monitoring_hash
      changed_when: false
      no_log: true

    - name: Write the password and the hash
      elastickv.cluster.elastickv_files:
        files:
          - {path: "{{ elastickv_monitoring_path }}", state: directory}
          - {path: "{{ elastickv_monitoring_path }}/alertmanager.password", content: "{{ __elastickv_monitoring_password }}\n", mode: "0600"}
          - path: "{{ elastickv_monitoring_path }}/alertmanager-web.yml"
            content: "{{ {'basic_auth_users': {'prometheus': __elastickv_monitoring_hash.stdout.partition(':')[2] | trim}} | to_nice_yaml }}"
      no_log: true
