---
- name: Determine the state of all nodes
  vars:
    _elastickv_probe: true
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: observe
    rolespec_validate: false

- name: Check that the directories can be encrypted
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_encryption
    tasks_from: run
  vars:
    _elastickv_encryption_step: check
  when: _elastickv_encrypted and _elastickv_host.reachable and not _elastickv_processes

# The first host also gets the problems of the whole cluster.
- name: Find the problems of the host
  vars:
    __elastickv_preflight_own: >-
      {{ _elastickv_node | elastickv.cluster._elastickv_preflight(_elastickv_host, _elastickv_decision)
      + _elastickv_node | elastickv.cluster._elastickv_neighbor_problems(_elastickv_nodes, _elastickv_host)
      + ([] if _elastickv_restore_step == 'join' else inventory_hostname | elastickv.cluster._elastickv_opening_problems(_elastickv_facts))
      + _elastickv_encryption_result.problems | default([]) | map('regex_replace', '^', inventory_hostname ~ ': ') | list }}
    __elastickv_preflight_tls: "{{ groups['elastickv'] | elastickv.cluster._elastickv_tls_plan(_elastickv_facts, _elastickv_tls_mode) }}"
    __elastickv_preflight_cluster: >-
      {{ _elastickv_decision.refusals + _elastickv_nodes | elastickv.cluster._elastickv_name_problems(_elastickv_facts)
      + ([] if _elastickv_restore_step else __elastickv_preflight_tls)
      | elastickv.cluster._elastickv_tls_refusals(elastickv_tls | bool, elastickv_tls_required | bool)
      + ([] if _elastickv_restore_step else _elastickv_nodes | elastickv.cluster._elastickv_forgotten_name(_elastickv_facts))
      + (_elastickv_facts | elastickv.cluster._elastickv_image_problems if _elastickv_preflight_image else []) }}
  ansible.builtin.set_fact:
    _elastickv_preflight_found: >-
      {{ _elastickv_preflight_found + (__elastickv_preflight_cluster if inventory_hostname == ansible_play_hosts | first else [])
      + __elastickv_preflight_own }}

- name: Check which clients would be refused
  ansible.builtin.import_tasks: exposure.yml

- name: Warn about clusters that share machines without a memory limit
  vars:
    __elastickv_preflight_unlimited: "{{ _elastickv_facts | elastickv.cluster._elastickv_neighbor_warnings }}"
  ansible.builtin.debug:
    msg: "{{ __elastickv_preflight_unlimited }}"
  when: __elastickv_preflight_unlimited | length > 0
  run_once: true

# With elastickv_json_and_search=true, such a CPU is a problem. Without a value, the cluster may not need search.
- name: Warn about a CPU on which search cannot run
  ansible.builtin.debug:
    msg: >-
      Warning: this node will refuse searches, because its CPU lacks {{ _elastickv_host.missing_cpu_flags | join(', ') }}.
      Give the virtual machine a CPU type with x86-64-v2, such as host, or set elastickv_json_and_search=false.
  when: elastickv_json_and_search is none and _elastickv_host.missing_cpu_flags | default([]) | length > 0
