---
# Only for nodes of releases before 0.8.0. It goes together with plugins/filter/elastickv_upgrade.py.
- name: Read the connections and the users of the machines
  elastickv.cluster.elastickv_host:
    id: "{{ elastickv_id }}"
    data_path: /nonexistent
    marker: /nonexistent
    files: {tcp: /proc/net/tcp, tcp6: /proc/net/tcp6, passwd: /etc/passwd, group: /etc/group}
    optional: true
  loop: "{{ inventory_hostname | elastickv.cluster._elastickv_upgrade_machines(groups, hostvars, _elastickv_facts) }}"
  delegate_to: "{{ item }}"
  register: __elastickv_preflight_machines
  failed_when: false  # a broken endpoint must not prevent an upgrade; a notice reports it
  no_log: true

- name: Read the end of the audit log
  ansible.builtin.command:
    argv: "{{ item }}"
    expand_argument_vars: false
  loop: "{{ _elastickv_node | elastickv.cluster._elastickv_upgrade_log_commands(_elastickv_facts) }}"
  register: __elastickv_preflight_logs
  changed_when: false
  failed_when: false  # some log drivers cannot be read; a notice reports it
  check_mode: false
  no_log: true

- name: Judge the connections, the log and the users
  vars:
    __elastickv_preflight_upgrade: >-
      {{ _elastickv_node | elastickv.cluster._elastickv_upgrade_findings(groups, hostvars, _elastickv_facts,
      __elastickv_preflight_machines.results, __elastickv_preflight_logs.results | default([])) }}
  ansible.builtin.set_fact:
    _elastickv_preflight_found: "{{ _elastickv_preflight_found + __elastickv_preflight_upgrade.problems }}"
    _elastickv_preflight_notices: "{{ _elastickv_preflight_notices + __elastickv_preflight_upgrade.notices }}"
