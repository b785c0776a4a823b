---
elastickv_bundle_path: "{{ lookup('ansible.builtin.env', 'PWD') }}/build/bundles{{ _elastickv_suffix }}"
elastickv_bundle_hours: 24
elastickv_bundle_commands: {}
