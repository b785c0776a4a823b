---
# `make cluster` adds these variables to inventories/local where no container engine can run.
_elastickv_processes: true
_elastickv_ansible_options: " --tags all,processes --skip-tags containers"
elastickv_data_path: "{{ elastickv_config_path }}/data"
elastickv_config_path: "{{ inventory_dir | dirname | dirname }}/nodes/{{ inventory_hostname }}"
# There is no container with this name.
elastickv_container_name: "elastickv-process-{{ inventory_hostname }}"
elastickv_verify_host: localhost
elastickv_verify_grpcurl: "{{ ansible_playbook_python | dirname }}/grpcurl"
