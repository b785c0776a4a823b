---
- name: Check that Prometheus can reach the nodes
  vars:
    __elastickv_monitoring_problems: "{{ _elastickv_monitoring_nodes | elastickv.cluster._elastickv_monitoring_problems(hostvars) }}"
  ansible.builtin.assert:
    that: _elastickv_monitoring_nodes | length > 0 and __elastickv_monitoring_problems | length == 0
    quiet: true
    fail_msg: "{{ __elastickv_monitoring_problems or 'The group elastickv of the inventory is empty' }}"

- name: Create the group that may read the secrets
  ansible.builtin.group:
    name: "{{ elastickv_monitoring_group }}"
    system: true

- name: Write the alerts and the targets
  elastickv.cluster.elastickv_files:
    files:
      # The same mode as in the role prometheus.prometheus.prometheus.
      - {path: "{{ elastickv_monitoring_path }}/rules", state: directory, group: "{{ elastickv_monitoring_group }}", mode: "0770"}
      - {path: "{{ _elastickv_monitoring_files }}", state: directory, group: "{{ elastickv_monitoring_group }}", mode: "0770"}
      - path: "{{ elastickv_monitoring_path }}/rules/elastickv.yml"
        content: "{{ lookup('ansible.builtin.file', role_path ~ '/../../monitoring/alerts.yml', rstrip=false) }}"
      # Each cluster has a job of its own, with its own token. The alerts and the dashboard expect the label job="elastickv" for all.
      - path: "{{ _elastickv_monitoring_files }}/targets.json"
        content: >-
          {{ _elastickv_monitoring_nodes | elastickv.cluster._elastickv_monitoring_targets(hostvars, elastickv_monitoring_cluster,
          'elastickv' if _elastickv_monitoring_suffix else '') | to_nice_json | string }}

- name: Create a certificate for Prometheus
  ansible.builtin.include_tasks: certificate.yml
  when:
    - _elastickv_monitoring_certificate | bool
    - not ansible_check_mode

- name: Write the token and the certificates
  vars:
    __elastickv_monitoring_authorities: "{{ _elastickv_monitoring_authorities | map('regex_replace', '$', '/ca.crt') | list }}"
    __elastickv_monitoring_client: "{{ _elastickv_monitoring_authority }}/prometheus"
    # Ansible understands the escape sequence only in double quotes.
    __elastickv_monitoring_secrets: "{{ ({'token': _elastickv_monitoring_token} if _elastickv_monitoring_token else {})
      | combine({'ca.crt': query('ansible.builtin.file', *__elastickv_monitoring_authorities) | join('\n') ~ '\n'}
      if _elastickv_monitoring_uses_tls | bool else {})
      | combine({'client.crt': lookup('ansible.builtin.file', __elastickv_monitoring_client ~ '.crt') ~ '\n',
      'client.key': lookup('ansible.builtin.file', __elastickv_monitoring_client ~ '.key') ~ '\n'}
      if _elastickv_monitoring_certificate | bool and not ansible_check_mode else {}) }}"
  elastickv.cluster.elastickv_files:
    files:
      - {path: "{{ _elastickv_monitoring_files }}/{{ item.key }}", content: "{{ item.value }}", group: "{{ elastickv_monitoring_group }}", mode: "0640"}
  loop: "{{ __elastickv_monitoring_secrets | dict2items }}"
  loop_control:
    label: "{{ item.key }}"
  no_log: true
