---
- name: Install nftables
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: packages
  vars:
    _elastickv_packages: [nftables]
  when: not _elastickv_host.programs.nft

- name: Get the status of the cluster with the current rules
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: status
  vars:
    _elastickv_seen: "{{ _elastickv_facts }}"
  when: not _elastickv_gathered
  run_once: true

# When the cluster was healthy before, but is not with the new rules, the previous rules are restored.
- name: Load the rules, and check the cluster with them
  block:
    - name: Load the rules
      vars:
        __elastickv_firewall_unknown: "{{ _elastickv_host.resolved.items() | rejectattr(1) | map('first') | intersect(_elastickv_firewall_names) }}"
      elastickv.cluster.elastickv_firewall:
        path: "{{ _elastickv_firewall_file }}"
        table: "{{ _elastickv_firewall_table }}"
        rules: >-
          {{ undef(hint='these names do not resolve: ' ~ __elastickv_firewall_unknown | join(', ')) if __elastickv_firewall_unknown
          else lookup('ansible.builtin.template', 'firewall.nft.j2') }}
      register: __elastickv_firewall_rules

    - name: Wait until the cluster is healthy
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv
        tasks_from: gate
      vars:
        _elastickv_wait_seconds: "{{ elastickv_firewall_gate_seconds }}"
        _elastickv_patient: false
        _elastickv_absent: "{{ _elastickv_status.silent }}"
      when:
        - _elastickv_status | elastickv.cluster._elastickv_otherwise_healthy
        - ansible_play_hosts | map('extract', hostvars) | map(attribute='__elastickv_firewall_rules.loaded', default=false) is any
  rescue:
    - name: Load the previous rules
      elastickv.cluster.elastickv_firewall:
        path: "{{ _elastickv_firewall_file }}"
        table: "{{ _elastickv_firewall_table }}"
        rules: "{{ __elastickv_firewall_rules.previous }}"
      when: __elastickv_firewall_rules.previous is defined

    - name: Report why the previous rules were restored
      ansible.builtin.fail:
        msg: >-
          {{ inventory_hostname }}: the previous rules were restored, because the new ones could not be loaded, or the cluster was not
          healthy with them. Check that the inventory has the addresses from which the members connect to each other
