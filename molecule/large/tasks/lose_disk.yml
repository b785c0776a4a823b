---
- name: End the node without a warning
  ansible.builtin.command:
    argv: [docker, rm, --force, "{{ elastickv_container_name }}"]
  changed_when: true

- name: Empty the disk
  ansible.builtin.command:
    argv: [find, "{{ elastickv_data_path }}", -mindepth, "1", -delete]
  changed_when: true
