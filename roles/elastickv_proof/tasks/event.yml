---
- name: Record the event
  ansible.builtin.import_tasks: there.yml
  vars: {__elastickv_proof_tasks: mark.yml}
