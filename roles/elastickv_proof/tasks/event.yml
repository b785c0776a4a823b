---
- name: Record the event on the controller
  ansible.builtin.command: &mark
    argv: "{{ _elastickv_proof_drill + ['mark', '--out', _elastickv_proof_out, '--kind', elastickv_proof_event_kind, '--text', elastickv_proof_event] }}"
  changed_when: false
  delegate_to: localhost
  become: false
  vars: {ansible_become: false}
  run_once: true
  when: _elastickv_proof_local

- name: Record the event on a machine
  ansible.builtin.command: *mark
  changed_when: false
  delegate_to: "{{ _elastickv_proof_on }}"
  run_once: true
  when: not _elastickv_proof_local
