---
- name: Check the data
  ansible.builtin.include_tasks: check_data.yml

- name: Write values that must exist at the end
  ansible.builtin.include_tasks: write_values.yml

- name: Write the result
  ansible.builtin.include_tasks: record_result.yml
  vars:
    molecule_case: "{{ molecule_drill }}"
