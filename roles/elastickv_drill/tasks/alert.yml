---
# Waits until Prometheus raises elastickv_drill_alert for this cluster, or no longer does (_elastickv_drill_alert_expected).
- name: Wait for Prometheus
  ansible.builtin.uri:
    url: "http://{{ _elastickv_drill_prometheus }}/api/v1/rules?type=alert"
    use_proxy: false
  register: __elastickv_drill_rules
  until: >-
    __elastickv_drill_rules.json is defined
    and (not _elastickv_drill_alert_known or _elastickv_drill_alert_fires == _elastickv_drill_alert_expected)
  retries: 300
  delay: 1
  # The next task has a better message.
  failed_when: false
  delegate_to: "{{ _elastickv_drill_watcher }}"
  run_once: true

- name: Check what Prometheus has answered
  ansible.builtin.assert:
    that: _elastickv_drill_alert_known and _elastickv_drill_alert_fires == _elastickv_drill_alert_expected
    quiet: true
    fail_msg: >-
      Prometheus on {{ _elastickv_drill_watcher }} {{ 'does not answer at ' ~ _elastickv_drill_prometheus if __elastickv_drill_rules.json is not defined
      else ('has no alert ' ~ elastickv_drill_alert if not _elastickv_drill_alert_known
      else ('has not raised ' if _elastickv_drill_alert_expected else 'still raises ') ~ elastickv_drill_alert) }}
  run_once: true
