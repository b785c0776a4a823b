---
# Starts the machine molecule_active again, and checks that its endpoint works without a playbook and leaves the address alone.
- name: Start the machine again
  ansible.builtin.command:
    argv: [docker, start, "{{ molecule_prefix }}-{{ molecule_active }}"]
  changed_when: true

- name: Wait until its endpoint runs
  ansible.builtin.command:
    argv: [docker, exec, "{{ molecule_prefix }}-{{ molecule_active }}", systemctl, is-active, elastickv-endpoint-address]
  register: molecule_started
  until: molecule_started.rc == 0
  retries: 60
  delay: 1
  changed_when: false

- name: Verify the cluster and all endpoints
  ansible.builtin.include_tasks: run.yml
  vars:
    molecule_arguments: [verify.yml]

- name: Store which machine has returned
  ansible.builtin.set_fact:
    molecule_returned: "{{ molecule_active }}"

- name: Find the machine that has the address
  ansible.builtin.include_tasks: active.yml

- name: Check that the address has stayed where it was
  ansible.builtin.assert:
    that: molecule_active != molecule_returned
    quiet: true
