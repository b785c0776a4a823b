---
# Runs the role elastickv_drill, as operators do, and writes a result that verify.yml checks.
#   molecule_drill         name of the drill
#   molecule_alert         alert that the fault raises; only tested if the inventory has a host for Prometheus
#   molecule_chosen        hosts that the fault affects
#   molecule_fault         selects faults/<name>_break.yml and faults/<name>_repair.yml; by default, the containers are stopped
#   molecule_fault_text    text for the fault in the report
#   molecule_repair_text   text for the repair in the report
- name: Wait until the cluster is healthy
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: gate
  vars:
    # The role elastickv_drill waits until the cluster is stable, too.
    elastickv_gate_stable_seconds: 0
  run_once: true

- name: Store the status before the drill
  ansible.builtin.set_fact:
    molecule_before: "{{ _elastickv_status }}"
  run_once: true

- name: Store the hosts that the fault affects
  ansible.builtin.set_fact:
    molecule_targets: "{{ molecule_chosen }}"
  run_once: true

- name: Write a value through each node, which must exist after the drill
  ansible.builtin.shell: |
    {% for host in ansible_play_hosts %}
    {{ molecule_redis_cli | map('quote') | join(' ') }} -h {{ hostvars[host].ansible_host }} SET molecule:{{ molecule_drill }}:{{ host }} {{ molecule_drill }}
    {% endfor %}
  environment: "{{ molecule_environment }}"
  register: molecule_write
  changed_when: true
  failed_when: molecule_write.stdout_lines != ['OK'] * ansible_play_hosts | length
  delegate_to: localhost
  become: false
  run_once: true

- name: Run the drill
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_drill
  vars:
    elastickv_drill_stop: "{{ molecule_targets }}"
    elastickv_drill_beyond_quorum: "{{ molecule_beyond_quorum | default(false) }}"
    elastickv_drill_alert: >-
      {{ '' if 'elastickv_monitoring' not in groups
      else molecule_alert ~ ('' if molecule_drill in molecule_drills_with_real_alerts else 'Shortened') }}
    elastickv_drill_report_path: "{{ molecule_build }}/drills/{{ molecule_drill }}"
    _elastickv_drill_fault_tasks: "{{ molecule_faults ~ molecule_fault ~ '_break.yml' if molecule_fault is defined else 'stop.yml' }}"
    _elastickv_drill_repair_tasks: "{{ molecule_faults ~ molecule_fault ~ '_repair.yml' if molecule_fault is defined else 'start.yml' }}"
    _elastickv_drill_fault: "{{ molecule_fault_text | default(molecule_targets | join(', ') ~ ' stopped') }}"
    _elastickv_drill_repair: "{{ molecule_repair_text | default('all nodes started') }}"

- name: Check and record the result
  ansible.builtin.include_tasks: record_report.yml
  vars:
    molecule_report: "{{ _elastickv_proof_report }}"
    molecule_marks: [fault, repair]
    molecule_survivors: "{{ [] if molecule_beyond_quorum | default(false) else groups['elastickv'] | difference(molecule_targets) }}"
