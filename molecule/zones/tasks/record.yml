---
- name: Check the data
  ansible.builtin.include_tasks: ../../shared/tasks/check_data.yml

- name: Write values that must exist at the end
  ansible.builtin.include_tasks: ../../shared/tasks/write_values.yml

- name: Write the result
  ansible.builtin.include_tasks: ../../shared/tasks/record_result.yml
  vars:
    molecule_case: "{{ molecule_drill }}"
