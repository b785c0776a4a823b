---
- name: Record the event
  ansible.builtin.command:
    argv: "{{ _elastickv_proof_drill + ['mark', '--out', _elastickv_proof_out, '--kind', elastickv_proof_event_kind, '--text', elastickv_proof_event] }}"
  changed_when: false
