---
- name: Check the flags
  vars: {__elastickv_node_alone: true}
  ansible.builtin.import_tasks: check.yml

- name: Write the node's secrets
  ansible.builtin.import_tasks: configure.yml

- name: Start the node
  ansible.builtin.import_tasks: container.yml
