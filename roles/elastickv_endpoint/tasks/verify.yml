---
- name: Check the settings of the endpoints
  ansible.builtin.import_tasks: check.yml

- name: Verify the endpoint
  ansible.builtin.import_tasks: requests.yml
