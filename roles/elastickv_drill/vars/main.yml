---
_elastickv_drill_by_zone: "{{ elastickv_drill_zone | elastickv.cluster._elastickv_names | length > 0 }}"
_elastickv_drill_targets: >-
  {{ _elastickv_nodes | selectattr('zone', 'equalto', elastickv_drill_zone | string | trim) | map(attribute='host') | list if _elastickv_drill_by_zone
  else elastickv_drill_stop | elastickv.cluster._elastickv_names or _elastickv_voters[_elastickv_quorum | int :] | map(attribute='host') | list }}
_elastickv_drill_left: "{{ _elastickv_voters | rejectattr('host', 'in', _elastickv_drill_targets) }}"
_elastickv_drill_keeps_quorum: "{{ _elastickv_drill_left | length >= _elastickv_quorum | int }}"
# Task files that cause and repair the fault, and the texts of the events. Molecule sets other ones.
_elastickv_drill_title: "without {{ 'zone ' ~ elastickv_drill_zone if _elastickv_drill_by_zone else _elastickv_drill_targets | join(', ') }}"
_elastickv_drill_fault_tasks: stop.yml
_elastickv_drill_fault: "stopping {{ _elastickv_drill_targets | join(', ') }}"
_elastickv_drill_away: "{{ _elastickv_drill_targets | join(', ') }} stopped"
_elastickv_drill_repair_tasks: start.yml
_elastickv_drill_repair: "{{ _elastickv_drill_targets | join(', ') }} started"

# The alert that the drill must raise (elastickv_drill_alert), and the answer of Prometheus.
_elastickv_drill_watcher: "{{ groups['elastickv_monitoring'] | default([]) | first | default('') }}"
_elastickv_drill_prometheus: "{{ hostvars[_elastickv_drill_watcher].elastickv_monitoring_address | default('127.0.0.1:9090') }}"
_elastickv_drill_rules: >-
  {{ (__elastickv_drill_rules.json | default({'data': {'groups': []}})).data.groups | map(attribute='rules') | flatten
  | selectattr('name', 'equalto', elastickv_drill_alert) }}
_elastickv_drill_alert_known: "{{ _elastickv_drill_rules | length > 0 }}"
_elastickv_drill_alert_fires: >-
  {{ _elastickv_drill_rules | map(attribute='alerts') | flatten | selectattr('state', 'equalto', 'firing')
  | selectattr('labels.cluster', 'equalto', hostvars[_elastickv_drill_watcher].elastickv_monitoring_cluster | default(_elastickv_name or 'elastickv'))
  | length > 0 }}

# What Alertmanager has sent since Prometheus raised the alert. Its metrics count the attempts for all receivers together.
_elastickv_drill_alertmanager: "{{ hostvars[_elastickv_drill_watcher].elastickv_monitoring_alertmanager_address | default('127.0.0.1:9093') }}"
_elastickv_drill_has_receiver: "{{ __elastickv_drill_before.content | default('') is search('(?m)^alertmanager_integrations [1-9]') }}"
_elastickv_drill_attempt_counts: (?m)^alertmanager_notification_requests_total\S* (\S+)
_elastickv_drill_failure_counts: (?m)^alertmanager_notification_requests_failed_total\S* (\S+)
_elastickv_drill_attempts: >-
  {{ __elastickv_drill_after.content | default('') | regex_findall(_elastickv_drill_attempt_counts) | map('float') | sum
  - __elastickv_drill_before.content | regex_findall(_elastickv_drill_attempt_counts) | map('float') | sum }}
_elastickv_drill_failures: >-
  {{ __elastickv_drill_after.content | default('') | regex_findall(_elastickv_drill_failure_counts) | map('float') | sum
  - __elastickv_drill_before.content | regex_findall(_elastickv_drill_failure_counts) | map('float') | sum }}
