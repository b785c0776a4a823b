---
- name: Start the clients
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_proof
  vars:
    elastickv_proof_title: "Drill: {{ _elastickv_drill_title }}"
    elastickv_proof_report_path: "{{ elastickv_drill_report_path }}"
    elastickv_proof_seconds: "{{ elastickv_drill_before_seconds }}"
    elastickv_proof_max_failed: -1
    elastickv_proof_max_unknown: -1
    elastickv_proof_max_write_seconds: 0
    elastickv_proof_max_read_seconds: 0
  run_once: true

- name: Stop the nodes and start them again
  block:
    - name: Stop the nodes
      ansible.builtin.include_tasks: fault.yml
  always:
    - name: Start the nodes again
      ansible.builtin.include_tasks: recover.yml

- name: Show the report
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_proof
    tasks_from: finish
  vars:
    elastickv_proof_seconds: "{{ elastickv_drill_before_seconds }}"
  run_once: true

- name: Check the requests while the nodes were stopped (step 7)
  vars:
    __elastickv_drill_phases: "{{ (lookup('ansible.builtin.file', _elastickv_proof_report ~ '/report.json') | from_json).phases }}"
    __elastickv_drill_phase: "{{ __elastickv_drill_phases | selectattr('after', 'equalto', _elastickv_drill_away) | last }}"
  ansible.builtin.assert:
    that:
      - (__elastickv_drill_phase.writes.acknowledged > 0) == _elastickv_drill_keeps_quorum
      - __elastickv_drill_phase.reads.acknowledged > 0 or not _elastickv_drill_keeps_quorum
    fail_msg: >-
      {{ _elastickv_drill_away }}: {{ __elastickv_drill_phase.writes.acknowledged }} writes and
      {{ __elastickv_drill_phase.reads.acknowledged }} reads succeeded; see {{ _elastickv_proof_report }}/report.html
    success_msg: "The drill has passed; the report is in {{ _elastickv_proof_report }}"
  run_once: true
