---
# Questions about the cluster are answered by the program in the container of a node. So the controller needs only SSH.
- name: Ask the first host whose node runs
  elastickv.cluster.elastickv_info:
    container: "{{ omit if _elastickv_processes else item.container }}"
    program: "{{ item | elastickv.cluster._elastickv_process_program(_elastickv_tls_mode) if _elastickv_processes else omit }}"
    id: "{{ item.id }}"
    nodes: "{{ dict(_elastickv_addresses.items() | rejectattr(0, 'in', _elastickv_gone)) }}"
    absent: "{{ __elastickv_absent | default([]) }}"
    learners: "{{ _elastickv_learners }}"
    wait: "{{ __elastickv_wait | default(0) }}"
    patient: "{{ _elastickv_patient }}"
    stable: "{{ _elastickv_stable_seconds }}"
    table: "{{ _elastickv_table }}"
  loop: >-
    {{ _elastickv_nodes | elastickv.cluster._elastickv_candidates((_elastickv_asked | default({})).host | default(''),
    _elastickv_avoid + _elastickv_gone + _elastickv_excluded + __elastickv_absent | default([]), {} if _elastickv_processes else _elastickv_seen) }}
  loop_control:
    label: "{{ item.host }}"
    index_var: __elastickv_attempt
  when: __elastickv_attempt == 0 or __elastickv_answers.ask_another | default(false)
  register: __elastickv_answers
  delegate_to: "{{ item.host | default(inventory_hostname) }}"
  run_once: true

- name: Store the status of the cluster
  vars:
    __elastickv_answer: "{{ __elastickv_answers.results | default([]) | elastickv.cluster._elastickv_answer(_elastickv_nodes) }}"
  ansible.builtin.set_fact:
    _elastickv_status: "{{ __elastickv_answer.status }}"
    _elastickv_asked: "{{ __elastickv_answer.asked }}"
  run_once: true
