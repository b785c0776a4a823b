---
- name: Record the fault
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_proof
    tasks_from: event
    rolespec_validate: false
  vars:
    elastickv_proof_event: "{{ _elastickv_drill_fault }}"
    elastickv_proof_event_kind: fault

- name: Cause the fault
  ansible.builtin.include_tasks: "{{ _elastickv_drill_fault_tasks }}"

- name: Record that the fault has happened
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_proof
    tasks_from: event
    rolespec_validate: false
  vars:
    elastickv_proof_event: "{{ _elastickv_drill_away }}"
    elastickv_proof_event_kind: note

- name: Wait while the nodes are stopped
  ansible.builtin.pause:
    seconds: "{{ elastickv_drill_seconds }}"
  run_once: true

- name: Wait for the alert
  when: elastickv_drill_alert | length > 0
  block:
    - name: Wait until Prometheus raises the alert
      ansible.builtin.include_tasks: alert.yml
      vars:
        _elastickv_drill_alert_expected: true

    - name: Record that Prometheus has raised the alert
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_proof
        tasks_from: event
        rolespec_validate: false
      vars:
        elastickv_proof_event: "{{ elastickv_drill_alert }} raised"
        elastickv_proof_event_kind: note

    - name: Wait until Alertmanager has sent the alert
      ansible.builtin.include_tasks: notification.yml

# The nodes may already answer before recover.yml records that they have been started.
- name: Record that the repair begins
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_proof
    tasks_from: event
    rolespec_validate: false
  vars:
    elastickv_proof_event: "repair begins"
    elastickv_proof_event_kind: note
