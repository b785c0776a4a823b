---
# Keeps the fault until Alertmanager has tried to send the alert. It waits 30 s (group_wait), and drops an alert that ends earlier.
- name: Read the password of Alertmanager
  ansible.builtin.slurp:
    src: "{{ hostvars[_elastickv_drill_watcher].elastickv_monitoring_path | default('/etc/prometheus') }}/alertmanager.password"
  register: __elastickv_drill_password
  # An Alertmanager that the playbooks have not installed has no such file.
  failed_when: false
  no_log: true
  delegate_to: "{{ _elastickv_drill_watcher }}"
  run_once: true

- name: Read the counters of Alertmanager
  ansible.builtin.uri: &counters
    url: "http://{{ _elastickv_drill_alertmanager }}/metrics"
    url_username: prometheus
    force_basic_auth: true
    url_password: "{{ __elastickv_drill_password.content | default('') | b64decode | trim }}"
    use_proxy: false
    return_content: true
  register: __elastickv_drill_before
  # The last task reports this.
  failed_when: false
  delegate_to: "{{ _elastickv_drill_watcher }}"
  run_once: true

- name: Let Alertmanager send the alert
  when: _elastickv_drill_has_receiver
  run_once: true
  block:
    - name: Wait for Alertmanager
      ansible.builtin.wait_for:
        timeout: 35
      delegate_to: "{{ _elastickv_drill_watcher }}"

    - name: Wait for the answer of the receiver
      ansible.builtin.uri: *counters
      register: __elastickv_drill_after
      until: _elastickv_drill_attempts | int > 0
      retries: 30
      delay: 1
      # The last task warns if nothing was sent. The drill must go on, because it has to start the nodes again.
      failed_when: false
      delegate_to: "{{ _elastickv_drill_watcher }}"

- name: Show what has become of the alert
  vars:
    __elastickv_drill_trouble: >-
      {{ 'on ' ~ _elastickv_drill_watcher ~ ' does not answer at ' ~ _elastickv_drill_alertmanager
      if __elastickv_drill_before.status != 200 or __elastickv_drill_after.status | default(200) != 200
      else 'on ' ~ _elastickv_drill_watcher ~ ' has no receiver; set elastickv_monitoring_receiver'
      if not _elastickv_drill_has_receiver
      else 'could not reach a receiver; run this on ' ~ _elastickv_drill_watcher ~ ' to see why: journalctl -u prometheus-alertmanager'
      if _elastickv_drill_failures | int > 0
      else 'has sent nothing. The alert may be silenced, or it was sent less than five minutes ago'
      if _elastickv_drill_attempts | int <= 0
      else '' }}
  ansible.builtin.debug:
    msg: >-
      {{ 'WARNING: Prometheus has raised ' ~ elastickv_drill_alert ~ ', but Alertmanager ' ~ __elastickv_drill_trouble if __elastickv_drill_trouble
      else 'Prometheus has raised ' ~ elastickv_drill_alert ~ ', and Alertmanager has sent a notification. Check that it has reached you.' }}
  run_once: true
