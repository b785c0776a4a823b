---
- name: Let the clients run after the last change
  ansible.builtin.pause:
    seconds: "{{ elastickv_proof_seconds }}"
  run_once: true

- name: End the clients
  ansible.builtin.import_tasks: there.yml
  vars: {__elastickv_proof_tasks: end_clients.yml}

- name: Store that the clients have ended
  ansible.builtin.set_fact:
    _elastickv_proof_on: ""
  run_once: true

- name: Show the results
  ansible.builtin.debug:
    msg: "{{ __elastickv_proof_results.stdout_lines | reject('match', 'report: ') | list + ['report: ' ~ _elastickv_proof_report ~ '/report.html'] }}"
  run_once: true

- name: Check the results
  ansible.builtin.assert:
    that: __elastickv_proof_results.rc == 0
    fail_msg: >-
      Clients noticed more than the limits allow, a half transaction or a lost or extra update, or the history is not linearizable;
      see {{ _elastickv_proof_report }}/report.html
    quiet: true
  run_once: true
