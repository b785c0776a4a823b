---
- name: Check that this is not check mode
  ansible.builtin.assert:
    that: not ansible_check_mode
    quiet: true
    fail_msg: >-
      Nothing was changed. Check mode cannot inspect the data, because the nodes must stop for this. Omit --check: without
      elastickv_restore_cluster_id, the playbook changes no data and only shows what each host has
  run_once: true

- name: Check whether the host can be reached
  ansible.builtin.ping:
  register: __elastickv_restore_ping
  timeout: 60
  ignore_unreachable: true

- name: Check that all hosts can be reached
  vars:
    __elastickv_restore_silent: >-
      {{ ansible_play_hosts | reject('in', ansible_play_hosts | map('extract', hostvars) | selectattr('__elastickv_restore_ping.ping', 'defined')
      | map(attribute='inventory_hostname')) }}
  ansible.builtin.assert:
    that: __elastickv_restore_silent | length == 0
    quiet: true
    fail_msg: >-
      Nothing was changed, because these hosts cannot be reached: {{ __elastickv_restore_silent | join(', ') }}. If they are lost for ever, exclude
      them: --limit 'elastickv:!{{ __elastickv_restore_silent | join(':!') }}'
  run_once: true

- name: Get the status of the cluster
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: status

- name: Check that the cluster has lost its quorum
  ansible.builtin.assert:
    that: _elastickv_status.leader | length == 0 and (_elastickv_status.intact | length < _elastickv_status.quorum or _elastickv_status.quorum == 0)
    quiet: true
    fail_msg: >-
      Nothing was changed, because a majority of the nodes answers and has its data: {{ _elastickv_status.message }}. To replace a dead machine, run
      playbooks/scale.yml -e elastickv_replace=...
  run_once: true

- name: Get the state of the container
  community.docker.docker_container_info:
    name: "{{ elastickv_container_name }}"
  register: __elastickv_restore_container

- name: Stop the node, which cannot serve anyway
  community.docker.docker_container:
    name: "{{ elastickv_container_name }}"
    state: stopped
    comparisons: {"*": ignore}
  when: __elastickv_restore_container.exists

- name: Look at the data
  ansible.builtin.command:
    argv: "{{ _elastickv_restore_run + [elastickv_image, 'inspect', '--json'] }}"
  register: __elastickv_restore_inspected
  changed_when: false
  failed_when: false

- name: Check the data directory
  elastickv.cluster.elastickv_host:
    id: "{{ elastickv_id }}"
    data_path: "{{ elastickv_data_path }}"
    marker: "{{ _elastickv_marker }}"
  register: __elastickv_restore_state

- name: Compare the nodes
  ansible.builtin.set_fact:
    _elastickv_restore_survivors: >-
      {{ ansible_play_hosts | elastickv.cluster.elastickv_survivors(hostvars, '__elastickv_restore_inspected', '__elastickv_restore_state') }}
  run_once: true

- name: Show what the nodes have
  ansible.builtin.debug:
    msg: "{{ _elastickv_restore_survivors.table }}"
  run_once: true

- name: Start the node again
  community.docker.docker_container:
    name: "{{ elastickv_container_name }}"
    state: started
    comparisons: {"*": ignore}
  when:
    - __elastickv_restore_container.exists
    - _elastickv_restore_survivors.refusal | length > 0 or elastickv_restore_cluster_id != _elastickv_restore_survivors.cluster_id

- name: Check that the newest data is known, and that the cluster cannot continue by itself
  ansible.builtin.assert:
    that: _elastickv_restore_survivors.refusal | length == 0
    quiet: true
    fail_msg: "No data was changed. {{ _elastickv_restore_survivors.refusal }}"
  run_once: true

- name: Check that the cluster is recovered on purpose
  ansible.builtin.assert:
    that: elastickv_restore_cluster_id == _elastickv_restore_survivors.cluster_id
    quiet: true
    fail_msg: >-
      No data was changed. First try to repair the missing machines: nothing is lost if a majority of the members returns. If they are lost
      for ever, {{ _elastickv_restore_survivors.host }} can continue with everything up to log entry {{ _elastickv_restore_survivors.last_index }};
      what only the others had is lost. To do this, run the same command again and add
      -e elastickv_restore_cluster_id={{ _elastickv_restore_survivors.cluster_id }}
  run_once: true

- name: Choose the host that begins the new cluster
  ansible.builtin.set_fact:
    _elastickv_restore_host: "{{ _elastickv_restore_survivors.host }}"

- name: Remove the containers
  ansible.builtin.include_tasks: stop.yml

- name: Move the data of the other nodes aside
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_members
    tasks_from: set_aside
  when:
    - inventory_hostname != _elastickv_restore_host
    - __elastickv_restore_state.data.state not in ['absent', 'empty']

- name: Begin a new cluster with the newest data
  when: inventory_hostname == _elastickv_restore_host
  block:
    - name: Create a directory for a copy of the data
      ansible.builtin.file:
        path: "{{ elastickv_data_path }}/aside-{{ now(utc=true).strftime('%Y%m%dT%H%M%SZ') }}"
        state: directory
        owner: root
        group: root
        mode: "0700"
      register: __elastickv_restore_copy

    - name: Copy the data, because there is no other way back
      ansible.builtin.command:
        argv: [cp, --archive, --reflink=auto, --target-directory, "{{ __elastickv_restore_copy.path }}", identity.json, log, state]
        chdir: "{{ elastickv_data_path }}"
      changed_when: true

    - name: Continue with the data of this node
      ansible.builtin.command:
        argv: >-
          {{ _elastickv_restore_run + [elastickv_image, 'recover', elastickv_restore_cluster_id, '--address', _elastickv_node.raft] }}
      changed_when: true

- name: Start the new cluster
  ansible.builtin.include_tasks: begin.yml
