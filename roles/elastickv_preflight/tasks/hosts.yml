---
- name: Determine the state of all nodes
  vars:
    _elastickv_measure_disk: "{{ not ansible_check_mode }}"
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: observe

- name: Find the problems of the host
  vars:
    # The firewalls of the members do not know new machines yet.
    __elastickv_preflight_new: "{{ inventory_hostname in _elastickv_decision.add + _elastickv_decision.replace }}"
    __elastickv_preflight_seen: "{{ __elastickv_host | combine({'peers': {}} if __elastickv_preflight_new else {}) }}"
    __elastickv_preflight_limits:
      disk_bytes: "{{ elastickv_preflight_disk_bytes }}"
      memory_bytes: "{{ elastickv_preflight_memory_bytes }}"
      fsync_ms: "{{ elastickv_preflight_fsync_ms }}"
      clock_seconds: "{{ elastickv_preflight_clock_seconds }}"
  ansible.builtin.set_fact:
    _elastickv_preflight_found: >-
      {{ ([] if _elastickv_decision.refusals else
      [inventory_hostname ~ ': cannot be reached; repair the connection, or exclude the host with --limit elastickv:!' ~ inventory_hostname])
      if not _elastickv_evidence.reachable else
      (_elastickv_node | elastickv.cluster.elastickv_host_problems(__elastickv_preflight_seen, __elastickv_preflight_limits,
      [_elastickv_clock_begin | float, _elastickv_clock_end | float])) }}

- name: Report all problems of the hosts
  vars:
    __elastickv_preflight_tls: "{{ groups['elastickv'] | elastickv.cluster.elastickv_tls_steps(hostvars, _elastickv_tls_mode) }}"
    __elastickv_preflight_all: >-
      {{ _elastickv_decision.refusals
      + (__elastickv_preflight_tls | elastickv.cluster.elastickv_tls_refusals(elastickv_tls | bool, elastickv_tls_required | bool))
      + (ansible_play_hosts_all | map('extract', hostvars, '_elastickv_preflight_found') | flatten) }}
  ansible.builtin.assert:
    that: __elastickv_preflight_all | length == 0
    quiet: true
    fail_msg: >-
      {{ ['Nothing was changed. Verdict ' ~ _elastickv_decision.verdict ~ '. Solve these problems first:'] + __elastickv_preflight_all }}
  run_once: true
