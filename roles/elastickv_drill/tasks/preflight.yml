---
- name: Check the hosts to stop
  ansible.builtin.assert:
    that:
      - _elastickv_drill_targets | length > 0
      - _elastickv_drill_targets | difference(groups['elastickv']) | length == 0
      - _elastickv_drill_keeps_quorum or elastickv_drill_beyond_quorum | bool
      - ansible_play_hosts_all | length == groups['elastickv'] | length
    quiet: true
    fail_msg: >-
      Nothing was stopped. elastickv_drill_stop is {{ _elastickv_drill_targets }}, of {{ groups['elastickv'] | join(', ') }}:
      {{ 'a drill needs all hosts, so omit --limit' if ansible_play_hosts_all | length != groups['elastickv'] | length else
      ('this cluster tolerates no failure' if not _elastickv_drill_targets else
      ('use hosts of the inventory' if _elastickv_drill_targets | difference(groups['elastickv']) else
      'the cluster tolerates only ' ~ _elastickv_drill_tolerated ~ '; set elastickv_drill_beyond_quorum to test it without a quorum')) }}
  run_once: true

- name: Check that the cluster is healthy
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: gate

- name: Check that there is a Prometheus that can raise the alert
  ansible.builtin.assert:
    that: elastickv_drill_alert | length == 0 or _elastickv_drill_watcher | length > 0
    quiet: true
    fail_msg: >-
      Nothing was stopped. elastickv_drill_alert is {{ elastickv_drill_alert }}, but the inventory has no group elastickv_monitoring
  run_once: true

- name: Check that Prometheus knows the alert and does not raise it
  ansible.builtin.include_tasks: alert.yml
  vars:
    _elastickv_drill_alert_expected: false
  when: elastickv_drill_alert | length > 0

- name: Show the plan
  ansible.builtin.debug:
    msg: >-
      Stop {{ _elastickv_drill_targets | join(', ') }}; reads and writes must {{ 'succeed' if _elastickv_drill_keeps_quorum else 'be refused' }}
  run_once: true
