---
# Checks the data, writes values that must exist at the end, and writes the result.
#   molecule_drill    name of the disaster
#   molecule_attempt  description of the disaster
#   molecule_witness  a host of the cluster
#   molecule_seconds  after lose.yml: the writes of how many seconds may be missing
- name: Compare the data of all nodes
  ansible.builtin.command:
    argv: [docker, exec, "{{ molecule_prefix }}-{{ molecule_witness }}", docker, exec, elastickv, /app, status, --digest, --wait, 60s]
  changed_when: false

- name: Check the values of every type, and the last writes
  vars:
    molecule_address: "{{ hostvars[molecule_witness].ansible_host }}"
  ansible.builtin.command:
    argv: "{{ item }}"
    chdir: "{{ molecule_project }}"
  environment: "{{ molecule_environment }}"
  loop: >-
    {{ [molecule_data + ['check', molecule_address, molecule_build ~ '/data.json']]
    + ([molecule_writes + ['check', molecule_address, molecule_build ~ '/writes.json', molecule_seconds | string]] if molecule_seconds is defined else []) }}
  register: molecule_checked
  changed_when: false

- name: Write values that must exist at the end
  ansible.builtin.include_tasks: ../../shared/tasks/write_values.yml

- name: Write the result
  ansible.builtin.include_tasks: ../../shared/tasks/record_result.yml
  vars:
    molecule_case: "{{ molecule_drill }}"
    molecule_verdict: "{{ molecule_checked.results[-1].stdout if molecule_seconds is defined else 'all data is there' }}"
