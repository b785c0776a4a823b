---
- name: Find the nodes of other clusters on the machines
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: gather

- name: Check that an encrypted node has a key
  vars:
    __elastickv_node_without_key: "{{ inventory_hostname | elastickv.cluster._elastickv_missing_key_problems(_elastickv_host) }}"
  ansible.builtin.fail:
    msg: "Nothing was changed. {{ __elastickv_node_without_key | first }}"
  when: __elastickv_node_without_key | length > 0
  any_errors_fatal: true

- name: Check that the key would unlock the node after a reboot
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_encryption
    apply: {any_errors_fatal: true}
  vars:
    _elastickv_encryption_step: try_key
    _elastickv_gathered: true
  when: _elastickv_encrypted

- name: Check that the nodes of other clusters would come back after a reboot
  elastickv.cluster.elastickv_clusters:
    step: check
    containers: "{{ _elastickv_host.neighbors | map(attribute='container') | list }}"
    record: "{{ _elastickv_neighbors_record_file }}"
  when: _elastickv_host.neighbors | length > 0
  any_errors_fatal: true

# An interrupted run may have left a node stopped. Its turn is the first one.
- name: Get the status of the cluster
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: status
  run_once: true

- name: Maintain one machine after the other
  ansible.builtin.include_tasks: turns.yml
  vars:
    __elastickv_node_chosen: "{{ ansible_play_hosts }}"
    __elastickv_node_work: maintain_one.yml
  when: not ansible_check_mode

- name: Spread the leaders of all clusters over the machines again
  ansible.builtin.include_tasks: spread.yml
  vars:
    __elastickv_node_all_clusters: true
  when: _elastickv_shares_machines and not ansible_check_mode
