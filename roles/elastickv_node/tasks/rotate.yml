---
- name: Gather the facts of the host
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: gather

- name: Check that there are secrets
  ansible.builtin.fail:
    msg: No password and no access key was changed. The inventory contains none; set elastickv_redis_password or elastickv_dynamo_credentials
  when: not _elastickv_secrets.files

- name: Check that the node runs
  ansible.builtin.fail:
    msg: >-
      No password and no access key was changed. {{ inventory_hostname }}: the container does not run; exclude the host with --limit, or start it:
      {{ _elastickv_ansible }} elastickv.cluster.start
  when: not _elastickv_host.container.running | default(false)

- name: Check that the node reads its secrets from files that can be replaced
  vars:
    __elastickv_node_inside: "{{ _elastickv_secrets.files | map('basename') | map('regex_replace', '^', '/run/secrets/') | list }}"
  ansible.builtin.assert:
    that:
      - _elastickv_node_secrets_volume in _elastickv_host.container.volumes
      - __elastickv_node_inside is subset(_elastickv_host.container.arguments)
      - _elastickv_host.container.arguments | select('match', '--tls=') | list | length == elastickv_tls | bool | int
    quiet: true
    fail_msg: >-
      No password and no access key was changed. {{ inventory_hostname }}: the container was created without
      {{ __elastickv_node_inside | join(' and ') }}, or elastickv_tls has changed since; replace the containers one at a time:
      {{ _elastickv_ansible }} elastickv.cluster.site

- name: Write the secrets
  ansible.builtin.import_tasks: configure.yml

- name: Apply the passwords and access keys
  ansible.builtin.import_tasks: reload.yml

- name: Remove all other passwords of the default Redis user
  elastickv.cluster.elastickv_user:
    name: default
    passwords: "{{ _elastickv_secrets.passwords }}"
    login_host: "{{ elastickv_address }}"
    login_port: "{{ elastickv_redis_port }}"
    login_password: "{{ elastickv_redis_password }}"
    ca_certs: "{{ _elastickv_tls_path ~ '/ca.crt' if _elastickv_tls_mode != 'off' else omit }}"
    client_cert_file: "{{ _elastickv_tls_path ~ '/node.crt' if _elastickv_tls_mode != 'off' else omit }}"
    client_key_file: "{{ _elastickv_tls_path ~ '/node.key' if _elastickv_tls_mode != 'off' else omit }}"
  run_once: true
  when:
    - elastickv_redis_password | length > 0
    - not ansible_check_mode

- name: Show what is valid now and what to do next
  ansible.builtin.debug:
    msg: >-
      {{ elastickv_dynamo_credentials | elastickv.cluster._elastickv_valid_credentials(elastickv_redis_password | length > 0,
      _elastickv_secrets.passwords[1:] | length, groups['elastickv'] | difference(ansible_play_hosts)) }}
  run_once: true
  when: not ansible_check_mode
