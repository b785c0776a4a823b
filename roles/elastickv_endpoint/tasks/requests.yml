---
- name: Send a request to each port of the endpoint
  elastickv.cluster.elastickv_endpoint_verify:
    endpoint: "{{ _elastickv_endpoint_settings }}"
    key: "{{ _elastickv_endpoint_node.elastickv_verify_key | default('elastickv:health') }}"
    # The machines of applications do not get the password of the default user, not even for a moment.
    password: "{{ _elastickv_endpoint_node.elastickv_redis_password | default('') if _elastickv_endpoint_settings.virtual_ip else '' }}"
  register: __elastickv_endpoint_verified

- name: Check that only one host has the virtual IP address
  vars:
    __elastickv_endpoint_active: >-
      {{ ansible_play_hosts | map('extract', hostvars)
      | selectattr('__elastickv_endpoint_verified.virtual_ip', 'equalto', __elastickv_endpoint_verified.virtual_ip)
      | map(attribute='inventory_hostname') | list }}
  ansible.builtin.fail:
    msg: >-
      {{ __elastickv_endpoint_active | join(' and ') }} all have the address {{ _elastickv_endpoint_settings.virtual_ip }}, because they do not
      hear each other. Let the firewalls between them pass VRRP (IP protocol 112)
  when:
    - __elastickv_endpoint_verified.virtual_ip | length > 0
    - __elastickv_endpoint_active | length > 1
