---
- name: Check the zone to stop
  vars:
    __elastickv_drill_zones: "{{ _elastickv_nodes | map(attribute='zone') | select | unique | join(', ') }}"
  ansible.builtin.fail:
    msg: >-
      Nothing was stopped. elastickv_drill_zone is {{ elastickv_drill_zone }}; {{ 'elastickv_drill_stop must then be empty' if _elastickv_drill_targets
      else 'use one of ' ~ __elastickv_drill_zones if __elastickv_drill_zones else 'no host has elastickv_zone' }}
  when: _elastickv_drill_by_zone and (_elastickv_drill_targets | length == 0 or elastickv_drill_stop | elastickv.cluster._elastickv_names | length > 0)
  run_once: true

- name: Check the hosts to stop
  vars:
    __elastickv_drill_problem: >-
      {{ _elastickv_drill_targets | elastickv.cluster._elastickv_drill_problem(groups['elastickv'], ansible_play_hosts_all,
      elastickv_drill_beyond_quorum | bool, _elastickv_nodes | selectattr('learner') | map(attribute='host') | list) }}
  ansible.builtin.fail:
    msg: >-
      Nothing was stopped. {{ 'Zone ' ~ elastickv_drill_zone ~ ' has' if _elastickv_drill_by_zone else 'elastickv_drill_stop is' }}
      {{ _elastickv_drill_targets }}, of {{ groups['elastickv'] | join(', ') }}: {{ __elastickv_drill_problem }}
  when: __elastickv_drill_problem | length > 0
  run_once: true

- name: Check that the cluster is healthy
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: gate
    rolespec_validate: false
  run_once: true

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
