---
- name: Remove the container
  community.docker.docker_container:
    name: "{{ _elastickv_undo_name }}"
    state: absent
  changed_when: false

- name: Remove the copy of the data
  ansible.builtin.file:
    path: "{{ _elastickv_undo_path }}"
    state: absent
  changed_when: false
