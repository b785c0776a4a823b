---
#   molecule_arguments  the playbook, and its options
#   molecule_expected   texts that the output must contain
#   molecule_fails      whether it must fail
- name: Run the playbook
  vars:
    molecule_output: "{{ (molecule_playbook_run.stdout ~ molecule_playbook_run.stderr) | regex_replace('\\s+', ' ') }}"
  ansible.builtin.command:
    argv: "{{ molecule_run + [molecule_project ~ '/playbooks/' ~ molecule_arguments[0]] + molecule_arguments[1:] }}"
  environment: {ANSIBLE_NOCOLOR: "1", ANSIBLE_FORCE_COLOR: "0"}
  register: molecule_playbook_run
  changed_when: true
  failed_when: >-
    (molecule_playbook_run.rc != 0) != molecule_fails | default(false)
    or molecule_expected | default([]) | reject('in', molecule_output) | length > 0
  delegate_to: localhost
  become: false
