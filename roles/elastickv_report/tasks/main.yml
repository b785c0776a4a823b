---
- name: Check the host
  elastickv.cluster.elastickv_host:
    id: "{{ elastickv_id }}"
    data_path: "{{ elastickv_data_path }}"
    marker: "{{ _elastickv_marker }}"
  register: __elastickv_report_host
  ignore_unreachable: true
  # Otherwise the play would stop here, before it can show the status of the other nodes.
  any_errors_fatal: false

- name: Get the state of the container
  community.docker.docker_container_info:
    name: "{{ elastickv_container_name }}"
  register: __elastickv_report_container
  when: __elastickv_report_host.docker_usable | default(false)

- name: Store the state of the container
  vars:
    __elastickv_report_state: "{{ (__elastickv_report_container.container | default({}, true)).State | default({}) }}"
    __elastickv_report_health: "{{ __elastickv_report_state.Health.Status | default('') }}"
  ansible.builtin.set_fact:
    _elastickv_report_container: >-
      {{ 'the host cannot be reached' if __elastickv_report_host.unreachable | default(false) else
      'there is no container' if not __elastickv_report_state else
      __elastickv_report_state.Status ~ (' (' ~ __elastickv_report_health ~ ')' if __elastickv_report_health else '') }}

- name: Find a host whose node runs
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: find

- name: Get the status of the cluster as a table
  ansible.builtin.command:
    argv: "{{ _elastickv_asked.program + ['status', '--nodes', _elastickv_nodes | elastickv.cluster.elastickv_member_list] }}"
  register: __elastickv_report_table
  changed_when: false
  # The exit code is 1 when the cluster is not healthy.
  failed_when: __elastickv_report_table.stdout | length == 0
  check_mode: false
  delegate_to: "{{ _elastickv_asked.host | default(inventory_hostname) }}"
  run_once: true
  when: _elastickv_asked | length > 0

- name: Show the status
  vars:
    __elastickv_report_hosts: "{{ _elastickv_nodes | selectattr('host', 'in', ansible_play_hosts_all) }}"
    __elastickv_report_disks: "{{ __elastickv_report_hosts | map(attribute='host') | map('extract', hostvars, '__elastickv_report_host') }}"
    __elastickv_report_states: "{{ __elastickv_report_hosts | map(attribute='host') | map('extract', hostvars, '_elastickv_report_container') }}"
    __elastickv_report_containers: "{{ dict(__elastickv_report_hosts | map(attribute='id') | zip(__elastickv_report_states)) }}"
  ansible.builtin.debug:
    msg: >-
      {{ __elastickv_report_table.stdout_lines | default([])
      | elastickv.cluster.elastickv_status_lines(__elastickv_report_containers, __elastickv_report_disks) }}
  run_once: true

- name: Write the status to a file
  when: elastickv_report_file | length > 0
  block:
    - name: Get the status of the cluster
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv
        tasks_from: status

    - name: Write the file
      ansible.builtin.copy:
        content: "{{ _elastickv_status | to_nice_json(indent=2) }}\n"
        dest: "{{ elastickv_report_file }}"
        mode: "0644"
      delegate_to: localhost
      become: false
      run_once: true
