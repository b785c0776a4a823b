---
- name: Choose where the clients run
  ansible.builtin.import_tasks: preflight.yml

- name: Start the clients
  ansible.builtin.import_tasks: there.yml
  vars: {__elastickv_proof_tasks: start_clients.yml}

- name: Show where the report will be
  ansible.builtin.debug:
    msg: >-
      {{ ['Clients now read and write ' ~ ('through ' ~ _elastickv_proof_endpoint if elastickv_proof_endpoint | bool else 'on all nodes')
      ~ '; their report will be ' ~ _elastickv_proof_report ~ '/report.html']
      + ([] if _elastickv_proof_local else ['If this playbook fails, end them on ' ~ _elastickv_proof_on ~ ': docker stop ' ~ _elastickv_proof_container]) }}
  run_once: true

- name: Let the clients run before the first change
  ansible.builtin.pause:
    seconds: "{{ elastickv_proof_seconds }}"
  run_once: true
