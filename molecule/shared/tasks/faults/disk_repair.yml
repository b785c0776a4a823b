---
- name: Decide to replace the node
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: observe
  vars:
    elastickv_replace: "{{ molecule_disk_host }}"

- name: Replace the node
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_members
