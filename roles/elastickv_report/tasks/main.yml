---
- name: Get the status of the cluster
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: status
    rolespec_validate: false
  vars:
    _elastickv_table: true
  run_once: true

- name: Find out why nodes do not answer
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: gather
    rolespec_validate: false
  vars:
    _elastickv_optional: true
  when: _elastickv_status.problems | length > 0

- name: Show the status
  vars:
    __elastickv_report_facts: "{{ _elastickv_facts if _elastickv_status.problems else {} }}"
    __elastickv_report_containers: >-
      {{ {} if _elastickv_processes else _elastickv_nodes | elastickv.cluster._elastickv_container_states(__elastickv_report_facts) }}
  ansible.builtin.debug:
    msg: >-
      {{ _elastickv_status.lines | elastickv.cluster.elastickv_status_lines(__elastickv_report_containers, __elastickv_report_facts.values() | list,
      {} if _elastickv_restore_step else __elastickv_report_facts)
      | map('replace', ': ansible-playbook elastickv.', ': ' ~ _elastickv_ansible ~ ' elastickv.') | list }}
  run_once: true

- name: Write the status to a file
  elastickv.cluster.elastickv_files:
    files:
      - path: "{{ elastickv_report_file | elastickv.cluster._elastickv_local_path }}"
        content: "{{ _elastickv_status | to_nice_json(indent=2) }}\n"
  delegate_to: localhost
  become: false
  vars: {ansible_become: false}
  run_once: true
  when: elastickv_report_file | length > 0
