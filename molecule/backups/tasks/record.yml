---
# Checks that the cluster has its data and an archive that is up to date, writes values that must exist at the end, and writes the result.
#   molecule_drill    name of the disaster
#   molecule_attempt  description of the disaster
- name: Wait until the cluster is healthy
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: gate
  run_once: true

- name: Check the data
  ansible.builtin.include_tasks: ../../shared/tasks/check_data.yml

- name: Write values that must exist at the end
  ansible.builtin.include_tasks: ../../shared/tasks/write_values.yml

- name: Note the time
  ansible.builtin.set_fact:
    molecule_written_at: "{{ now().timestamp() }}"
  run_once: true

- name: Wait until the archive has these values
  vars:
    molecule_ranges_now: "{{ (molecule_listed.stdout or '{}') | from_json }}"
  ansible.builtin.command:
    argv: [docker, exec, "{{ elastickv_container_name }}-archive", /app, restore, /archive, --list, --json]
  register: molecule_listed
  until: >-
    molecule_ranges_now.ranges | default([]) | selectattr('cluster_id', 'equalto', _elastickv_status.cluster_id)
    | selectattr('last_ms', 'gt', molecule_written_at | float * 1000) | length > 0
  retries: 30
  delay: 2
  changed_when: false
  # The last machine is also the last one that is replaced.
  delegate_to: "{{ groups['elastickv'] | last }}"
  run_once: true

- name: Write the result
  ansible.builtin.include_tasks: ../../shared/tasks/record_result.yml
  vars:
    molecule_case: "{{ molecule_drill }}"
    molecule_verdict: all data is there
