---
# Runs the tasks in the file `__elastickv_proof_tasks` where the clients are.
- name: Run the tasks on the controller
  ansible.builtin.include_tasks:
    file: "{{ __elastickv_proof_tasks }}"
    apply: {delegate_to: localhost, run_once: true, become: false, vars: {ansible_become: false}}
  when: _elastickv_proof_local
  run_once: true

- name: Run the tasks on a machine
  ansible.builtin.include_tasks:
    file: "{{ __elastickv_proof_tasks }}"
    apply: {delegate_to: "{{ _elastickv_proof_on }}", run_once: true}
  when: not _elastickv_proof_local
  run_once: true
