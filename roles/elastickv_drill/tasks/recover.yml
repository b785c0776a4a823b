---
# The nodes are started first, so that they run even if a later task fails.
- name: Repair the fault
  ansible.builtin.include_tasks: "{{ _elastickv_drill_repair_tasks }}"

- name: Record the repair
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_proof
    tasks_from: event
    rolespec_validate: false
  vars:
    elastickv_proof_event: "{{ _elastickv_drill_repair }}"
    elastickv_proof_event_kind: repair

- name: Wait until the cluster is healthy
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: gate
    rolespec_validate: false

- name: Record that the cluster is healthy
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_proof
    tasks_from: event
    rolespec_validate: false
  vars:
    elastickv_proof_event: "healthy"
    elastickv_proof_event_kind: note

- name: Wait for the end of the alert
  when: elastickv_drill_alert | length > 0
  block:
    - name: Wait until Prometheus no longer raises the alert
      ansible.builtin.include_tasks: alert.yml
      vars:
        _elastickv_drill_alert_expected: false

    - name: Record that Prometheus no longer raises the alert
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_proof
        tasks_from: event
        rolespec_validate: false
      vars:
        elastickv_proof_event: "{{ elastickv_drill_alert }} cleared"
        elastickv_proof_event_kind: note
