---
- name: Stop the process
  elastickv.cluster.elastickv_process:
    data_path: "{{ elastickv_data_path }}"
    state: stopped
    stop_seconds: "{{ _elastickv_stop_seconds }}"
