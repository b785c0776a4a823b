---
# Runs a playbook in the operator's directory.
#   molecule_arguments  the playbook, and its options
#   molecule_expected   texts that the output must contain
#   molecule_fails      whether it must fail
- name: Run the playbook
  ansible.builtin.command:
    argv: "{{ [molecule_run[0], '-i', 'inventory', 'elastickv.cluster.' ~ molecule_arguments[0]] + molecule_arguments[1:] }}"
    chdir: "{{ molecule_controller }}"
  environment:
    ANSIBLE_STDOUT_CALLBACK: elastickv.cluster.elastickv_progress
    ANSIBLE_CALLBACKS_ENABLED: elastickv.cluster.elastickv_progress  # instead of the times of all tasks
    ANSIBLE_LOG_PATH: "{{ molecule_build }}/ansible.log"
    ANSIBLE_NOCOLOR: "1"
    ANSIBLE_FORCE_COLOR: "0"
  register: molecule_playbook_run
  changed_when: true
  failed_when: >-
    (molecule_playbook_run.rc != 0) != molecule_fails | default(false)
    or molecule_expected | default([]) | reject('in', molecule_playbook_run.stdout) | length > 0

- name: Show its output
  ansible.builtin.debug:
    msg: "{{ molecule_playbook_run.stdout_lines }}"
