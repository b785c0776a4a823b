---
ansible_connection: local
ansible_python_interpreter: "{{ ansible_playbook_python }}"

# All nodes run on the same machine, so each of them needs its own names and directories.
elastickv_machine: local
elastickv_container_name: "elastickv-{{ inventory_hostname }}"
elastickv_data_path: "/var/lib/elastickv/{{ inventory_hostname }}"
elastickv_config_path: "/etc/elastickv/{{ inventory_hostname }}"
elastickv_metrics_address: "{{ ansible_host }}:9090"

# The image that `make cluster` or `make image` has built last. It is built with `make image` if it does not exist.
elastickv_image: localhost/elastickv:checkout
elastickv_image_source: build
# Ansible's virtual environment already contains the packages that its Docker modules need.
elastickv_docker_engine_python_packages: []
elastickv_firewall_enabled: false
