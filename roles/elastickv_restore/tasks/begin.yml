---
- name: Remove the markers of the former cluster
  elastickv.cluster.elastickv_files:
    files: [{path: "{{ _elastickv_marker }}", state: absent}]

- name: Begin the new cluster on the host that has the data
  ansible.builtin.include_tasks: first.yml
  when: inventory_hostname == _elastickv_restore_host
