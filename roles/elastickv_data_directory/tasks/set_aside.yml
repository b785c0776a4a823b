---
- name: Move the data aside
  elastickv.cluster.elastickv_data:
    path: "{{ elastickv_data_path }}"
    state: aside
    aside: "{{ _elastickv_data_directory_aside }}"
    replacement: "{{ _elastickv_data_directory_replacement }}"
  register: __elastickv_data_directory_moved

- name: Say where the former data is
  ansible.builtin.debug:
    msg: "{{ inventory_hostname }}: the former data is in {{ __elastickv_data_directory_moved.aside }}; delete it when it is no longer needed"
  when: __elastickv_data_directory_moved.aside | length > 0
