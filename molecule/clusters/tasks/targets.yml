---
#   molecule_monitored  the label `cluster` of each node that Prometheus must reach
- name: Wait until Prometheus has the metrics of exactly these nodes
  ansible.builtin.uri:
    url: http://127.0.0.1:9090/api/v1/targets?state=active
    use_proxy: false
  register: molecule_targets_found
  until: >-
    molecule_targets_found.json.data.activeTargets | default([]) | length == molecule_monitored | length
    and molecule_targets_found.json.data.activeTargets | selectattr('health', 'eq', 'up') | selectattr('labels.job', 'eq', 'elastickv')
    | map(attribute='labels.cluster') | sort == molecule_monitored
  retries: 60
  delay: 2
  delegate_to: n1
  run_once: true
