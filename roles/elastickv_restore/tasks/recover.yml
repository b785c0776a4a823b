---
- name: Check that this is not check mode
  ansible.builtin.assert:
    that: not ansible_check_mode
    quiet: true
    fail_msg: >-
      Nothing was changed. Check mode cannot inspect the data, because the nodes must stop for this. Omit --check: without
      elastickv_restore_cluster_id, the playbook changes no data and only shows what each host has
  run_once: true

- name: Gather the facts of the host
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: gather
  vars:
    _elastickv_optional: true

- name: Check that all hosts can be reached
  vars:
    __elastickv_restore_silent: "{{ _elastickv_facts.items() | rejectattr('1.reachable') | map('first') | list }}"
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
  run_once: true

- name: Check that the cluster has lost its quorum
  ansible.builtin.assert:
    that: _elastickv_status.leader | length == 0 and (_elastickv_status.intact | length < _elastickv_status.quorum or _elastickv_status.quorum == 0)
    quiet: true
    fail_msg: >-
      Nothing was changed, because a majority of the nodes answers and has its data: {{ _elastickv_status.message }}. docs/members.md says how to replace
      a dead machine
  run_once: true

- name: Stop the node, which cannot serve anyway
  community.docker.docker_container:
    name: "{{ elastickv_container_name }}"
    state: stopped
    comparisons: {"*": ignore}
  when: _elastickv_host.container | length > 0

- name: Look at the data
  ansible.builtin.command:
    argv: "{{ _elastickv_restore_run + [elastickv_image, 'inspect', '--json'] }}"
  register: __elastickv_restore_inspected
  changed_when: false
  failed_when: false

- name: Compare the nodes
  ansible.builtin.set_fact:
    _elastickv_restore_survivors: >-
      {{ ansible_play_hosts | elastickv.cluster.elastickv_survivors(hostvars, '__elastickv_restore_inspected', '_elastickv_host') }}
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
    - _elastickv_host.container | length > 0
    - _elastickv_restore_survivors.refusal | length > 0 or elastickv_restore_cluster_id != _elastickv_restore_survivors.cluster_id

- name: Check that the newest data is known, and that the cluster cannot continue by itself
  ansible.builtin.assert:
    that: _elastickv_restore_survivors.refusal | length == 0
    quiet: true
    fail_msg: "No data was changed. {{ _elastickv_restore_survivors.refusal | replace(': ansible-playbook ', ': ' ~ _elastickv_ansible ~ ' ') }}"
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

- name: Remove the containers
  ansible.builtin.include_tasks: stop.yml

- name: Move the data of the other nodes aside
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_data_directory
    tasks_from: set_aside
  when: inventory_hostname != _elastickv_restore_survivors.host

- name: Begin a new cluster with the newest data
  when: inventory_hostname == _elastickv_restore_survivors.host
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
  vars:
    _elastickv_restore_host: "{{ _elastickv_restore_survivors.host }}"
