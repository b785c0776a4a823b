---
- name: Create the directories for the data and the settings
  vars:
    __elastickv_data_directory_found: "{{ _elastickv_host.paths | default({}) if _elastickv_gathered else {} }}"
  elastickv.cluster.elastickv_files:
    files:
      # The default is the narrowest mode, so only the operator widens it.
      - {path: "{{ elastickv_data_path }}", state: directory, owner: "{{ elastickv_user_id }}", mode: "{{ elastickv_data_directory_mode }}", widen: true}
      - {path: "{{ elastickv_config_path }}", state: directory, owner: root, mode: "0755"}
  when: >-
    __elastickv_data_directory_found.elastickv_data_path.permissions | default('')
    != [elastickv_user_id, elastickv_user_id, elastickv_data_directory_mode] | join(' ')
    or __elastickv_data_directory_found.elastickv_config_path.permissions != '0 0 0755'
