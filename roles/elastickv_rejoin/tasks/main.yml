---
- name: Warn about the old name of this role
  vars:
    __elastickv_rejoin_advice:
      elastickv_rejoin: use playbooks/scale.yml, with elastickv_replace for a node that has lost its data
  ansible.builtin.set_fact:
    __elastickv_rejoin_old: "{{ [role_path | basename] | elastickv.cluster.elastickv_old_names(__elastickv_rejoin_advice) }}"
  run_once: true

- name: Look for the image
  community.docker.docker_image_info:
    name: "{{ elastickv_image }}"
  register: __elastickv_rejoin_image
  when: inventory_hostname == elastickv_rejoin_host

- name: Check the host
  ansible.builtin.assert:
    that:
      - elastickv_rejoin_host in ansible_play_hosts
      - hostvars[elastickv_rejoin_host].__elastickv_rejoin_image.images | length > 0
    quiet: true
    fail_msg: >-
      Nothing was changed. {{ elastickv_rejoin_host ~ ' lacks the image ' ~ elastickv_image ~ '; deliver it: '
      ~ _elastickv_ansible ~ ' elastickv.cluster.site --tags image'
      if elastickv_rejoin_host in ansible_play_hosts else
      'elastickv_rejoin_host is "' ~ elastickv_rejoin_host ~ '"; use one of ' ~ ansible_play_hosts | join(', ') }}
  run_once: true

- name: Check that the node is new or has lost its data
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_node
    tasks_from: preflight
  vars:
    _elastickv_replace: "{{ elastickv_rejoin_host }}"
    _elastickv_scale: true

- name: Check that there is a cluster to join
  ansible.builtin.assert:
    that: _elastickv_status.leader | length > 0
    quiet: true
    fail_msg: "Nothing was changed. There is no leader, so no node can be added; start the others first: {{ _elastickv_ansible }} elastickv.cluster.start"
  run_once: true

- name: Create the directories of the node
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_data_directory
  when: inventory_hostname == elastickv_rejoin_host

- name: Issue the certificate of the node
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_certificates
  when: _elastickv_tls_mode != 'off' and not ansible_check_mode

- name: Add or replace the node
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_members
  vars:
    _elastickv_members_hosts: ["{{ elastickv_rejoin_host }}"]

- name: Write the marker with the cluster's ID
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_node
    tasks_from: mark
  vars:
    _elastickv_node_cluster_id: "{{ _elastickv_decision.cluster_id }}"
  when: inventory_hostname == elastickv_rejoin_host
