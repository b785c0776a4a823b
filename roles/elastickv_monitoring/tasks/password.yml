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

    - name: Create the directory of the configuration
      elastickv.cluster.elastickv_files:
        files: [{path: "{{ elastickv_monitoring_path }}", state: directory}]

    - name: Choose a random password, and calculate its hash
      ansible.builtin.shell:
        cmd: |
          set -e -o pipefail
          umask 077
          head -c 24 /dev/urandom | base64 > alertmanager.password
          htpasswd -niB prometheus < alertmanager.password
        executable: /bin/bash
        chdir: "{{ elastickv_monitoring_path }}"
      register: __elastickv_monitoring_hash
      changed_when: true

    - name: Write the hash
      elastickv.cluster.elastickv_files:
        files:
          - path: "{{ elastickv_monitoring_path }}/alertmanager-web.yml"
            content: "{{ {'basic_auth_users': {'prometheus': __elastickv_monitoring_hash.stdout.partition(':')[2] | trim}} | to_nice_yaml }}"
