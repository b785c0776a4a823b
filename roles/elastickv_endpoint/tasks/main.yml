---
# With --limit, the preflight checks of the nodes may not have run.
- name: Check the settings of the endpoints
  ansible.builtin.import_tasks: check.yml

- name: Check whether the packages are installed
  ansible.builtin.stat:
    path: "{{ item.value }}"
  loop: >-
    {{ {'haproxy': '/usr/sbin/haproxy', 'iproute2': '/sbin/ip'}
    | combine({'keepalived': '/usr/sbin/keepalived'} if _elastickv_endpoint_settings.virtual_ip else {}) | dict2items }}
  loop_control:
    label: "{{ item.key }}"
  register: __elastickv_endpoint_installed

- name: Install the packages
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: packages
  vars:
    _elastickv_packages: "{{ __elastickv_endpoint_installed.results | rejectattr('stat.exists') | map(attribute='item.key') | list }}"
  when: __elastickv_endpoint_installed.results | rejectattr('stat.exists') | list | length > 0

- name: Create a certificate for the health checks
  ansible.builtin.include_tasks: certificate.yml
  when: _elastickv_endpoint_uses_tls and not ansible_check_mode

- name: Configure and start the endpoint
  elastickv.cluster.elastickv_endpoint:
    endpoint: "{{ _elastickv_endpoint_settings }}"
    scripts: "{{ _elastickv_endpoint_scripts }}"
    authorities: "{{ _elastickv_endpoint_authorities }}"
    certificate: "{{ _elastickv_endpoint_certificate }}"
    remove_protection: "{{ _elastickv_endpoint_node.elastickv_remove_protection | default([]) | elastickv.cluster._elastickv_names }}"

- name: Verify the endpoint
  ansible.builtin.include_tasks: requests.yml
  when: not ansible_check_mode

- name: Show the URLs for applications
  ansible.builtin.debug:
    msg: "{{ ansible_play_hosts | elastickv.cluster._elastickv_endpoint_urls(groups, hostvars) }}"
  run_once: true
