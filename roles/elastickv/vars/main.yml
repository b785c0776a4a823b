---
# All values are derived from the inventory. Its first host creates the cluster.
_elastickv_nodes: "{{ groups['elastickv'] | elastickv.cluster.elastickv_topology(hostvars) }}"
_elastickv_node: "{{ _elastickv_nodes | selectattr('host', 'equalto', inventory_hostname) | first }}"
_elastickv_addresses: "{{ dict(_elastickv_nodes | map(attribute='id') | zip(_elastickv_nodes | map(attribute='raft'))) }}"
# Nodes that are not checked, because --limit excludes their hosts.
_elastickv_excluded: "{{ _elastickv_nodes | rejectattr('host', 'in', ansible_play_hosts_all) | map(attribute='id') }}"
# Docker kills a stopping node after this time. The node ends earlier, unless it must still write much data to the disk.
_elastickv_stop_seconds: "{{ elastickv_drain_seconds | int + 60 }}"
# The status of the cluster when no node runs.
_elastickv_stopped:
  message: No node runs on a host that can be reached
  leader: ""
  leader_address: ""
  silent_leader: ""
  term: 0
  cluster_id: ""
  cluster_ids: []
  members: []
  quorum: 0
  can_lose: 0
  answering: []
  intact: []
  silent: "{{ _elastickv_addresses.keys() | list }}"
  nodes: []
  problems: [no node runs]
_elastickv_quorum: "{{ groups['elastickv'] | length | elastickv.cluster.elastickv_quorum }}"
_elastickv_tls_path: "{{ elastickv_config_path }}/tls"
_elastickv_tls_mode: "{{ 'off' if not elastickv_tls | bool else 'require' if elastickv_tls_required | bool else 'prefer' }}"
_elastickv_marker: "{{ elastickv_config_path }}/cluster.json"
# Several nodes may run on the same machine (inventories/local). Tasks for the machine are only executed for the first one.
_elastickv_on_machine: >-
  {{ _elastickv_nodes | selectattr('machine', 'equalto', elastickv_machine) | map(attribute='host')
  | select('in', ansible_play_hosts_all) | list }}
_elastickv_keeps_machine: "{{ inventory_hostname == (_elastickv_on_machine | first) }}"
# A restore sets _elastickv_restic_settings to a temporary file.
_elastickv_restic_file: "{{ _elastickv_restic_settings | default(elastickv_config_path ~ '/backup.env') }}"
# Runs restic with the settings that the role elastickv_backup has written. So no password is on a command line.
_elastickv_restic:
  - systemd-run
  - --quiet
  - --wait
  - --pipe
  - --collect
  - "--property=EnvironmentFile={{ _elastickv_restic_file }}"
  - /usr/bin/restic
# Variables of earlier releases (docs/compatibility.md). The default of the new variable reads the old one.
_elastickv_old_variables:
  elastickv_rejoin_seconds: use elastickv_members_join_seconds
  elastickv_node_log_max_size: use max-size in elastickv_node_log_options
  elastickv_node_log_max_file: use max-file in elastickv_node_log_options
  elastickv_drill_program: use elastickv_proof_program
  elastickv_drill_key: it has no effect, because the clients of a drill choose their keys and delete them
  elastickv_drill_redis_cli: it has no effect, because a drill does not run redis-cli
