---
# Runs a playbook while clients use the cluster, as operators do. Then compares the data of all nodes, checks the values of
# tests/kit/clients/every_type.py, and writes a result that verify.yml checks.
#   molecule_drill      name of the change
#   molecule_change     description of the change
#   molecule_arguments  arguments for ansible-playbook
#   molecule_absent     IDs of members that do not run afterwards
#   molecule_searchers  if set: a command of tests/kit/clients/catalogue.py that searches while it runs the playbook
#   molecule_only_reads if true, the data is not checked afterwards, which takes minutes when it is large
#   molecule_survivors  see record_report.yml
#   molecule_failure    if the playbook must fail: texts that its output must contain. Afterwards, molecule_down contains the node
#                       whose change has failed
- name: Write values that must exist at the end
  ansible.builtin.include_tasks: write_values.yml

- name: Run the playbook
  vars:
    molecule_output: "{{ (molecule_playbook_run.stdout ~ molecule_playbook_run.stderr) | regex_replace('\\s+', ' ') }}"
    molecule_proof:
      elastickv_proof: true
      _elastickv_proof_report: "{{ molecule_build }}/drills/{{ molecule_drill }}"
  ansible.builtin.command:
    argv: "{{ molecule_searchers | default([]) + molecule_run + ['-e', molecule_proof | to_json] + molecule_arguments }}"
  environment: {ANSIBLE_NOCOLOR: "1", ANSIBLE_FORCE_COLOR: "0"}
  register: molecule_playbook_run
  changed_when: true
  failed_when: >-
    (molecule_playbook_run.rc != 0) != (molecule_failure is defined)
    or molecule_failure | default([]) | reject('in', molecule_output) | length > 0
    or (molecule_searchers is defined and 'All searches were right' not in molecule_output)
  delegate_to: localhost
  become: false
  run_once: true

- name: Store which node has failed
  ansible.builtin.set_fact:
    molecule_down: >-
      {{ (molecule_playbook_run.stdout ~ molecule_playbook_run.stderr) | regex_replace('\s+', ' ') | regex_findall('The change of (\S+) has failed')
      | unique }}
  run_once: true
  when: molecule_failure is defined

# If the playbook fails, the clients notice its end, and write their report afterwards.
- name: Wait for the report of the clients
  ansible.builtin.wait_for:
    path: "{{ molecule_build }}/drills/{{ molecule_drill }}/report.json"
    timeout: 60
  delegate_to: localhost
  become: false
  run_once: true

- name: Check and record what the clients have noticed
  ansible.builtin.include_tasks: record_report.yml
  vars:
    molecule_fault_text: "{{ molecule_change }}"
    molecule_report: "{{ molecule_build }}/drills/{{ molecule_drill }}"
    molecule_marks: []

- name: Check the data
  ansible.builtin.include_tasks: check_data.yml
  when: not molecule_only_reads | default(false)
