---
# Changes the cluster jobs while clients use the first cluster. The inputs are those of ../../shared/tasks/change.yml, and:
#   molecule_jobs_arguments   arguments for ansible-playbook
#   molecule_restarts_nodes   whether the machines go down, and the nodes of the first cluster with them
- name: Describe the first cluster before the change
  ansible.builtin.script: &describe
    cmd: "{{ molecule_project }}/molecule/clusters/files/describe.sh {{ 'without-times' if molecule_restarts_nodes | default(false) else '' }}"
  register: molecule_first_before
  changed_when: false

- name: Change the cluster jobs
  ansible.builtin.include_tasks: ../../shared/tasks/change.yml
  vars:
    molecule_arguments: [-e, "{{ {'molecule_for_jobs': molecule_jobs_arguments} | to_json }}", "{{ molecule_project }}/molecule/clusters/beside.yml"]

- name: Check that the containers, files, units and firewall rules of the first cluster are the same
  ansible.builtin.script: *describe
  register: molecule_first_after
  changed_when: false
  failed_when: molecule_first_after.rc != 0 or molecule_first_after.stdout != molecule_first_before.stdout
