---
- name: Create the directories for the data and the settings
  elastickv.cluster.elastickv_files:
    files:
      - {path: "{{ elastickv_data_path }}", state: directory, owner: "{{ elastickv_user_id }}", mode: "{{ elastickv_data_directory_mode }}"}
      - {path: "{{ elastickv_config_path }}", state: directory, owner: root}
