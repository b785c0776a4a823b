---
# Runs recover.yml, and then the command that it has shown.
#   molecule_options  options of both runs
#   molecule_source   the data that it must propose
- name: Look at what is left
  ansible.builtin.include_tasks: run.yml
  vars:
    molecule_arguments: "{{ ['recover'] + molecule_options }}"
    molecule_expected: [No data was changed, stopped for your decision, "can begin with {{ molecule_source }}"]
    molecule_fails: true

- name: Store the option that the playbook has shown
  ansible.builtin.set_fact:
    molecule_shown: "{{ molecule_playbook_run.stdout | regex_search('elastickv_restore_cluster_id=\\S+') }}"

- name: Continue with it
  ansible.builtin.include_tasks: run.yml
  vars:
    molecule_arguments: "{{ ['recover', '-e', molecule_shown] + molecule_options }}"
    molecule_expected: ["from {{ molecule_source }}"]
