---
_elastickv_name: "{{ elastickv_cluster_name | elastickv.cluster._elastickv_cluster_name }}"
# The names of all that a cluster has on a machine contain this, such as "-shop". It is empty for a cluster without a name.
_elastickv_suffix: "{{ elastickv_cluster_name | elastickv.cluster._elastickv_suffix }}"
# All values are derived from the inventory. Its first voter creates the cluster. main.yml stores the nodes, because this is slow.
_elastickv_nodes: "{{ groups['elastickv'] | elastickv.cluster.elastickv_topology(hostvars) }}"
_elastickv_node: "{{ _elastickv_nodes | selectattr('host', 'equalto', inventory_hostname) | first }}"
_elastickv_addresses: "{{ _elastickv_nodes | items2dict(key_name='id', value_name='raft') }}"
# The nodes of this play, and the IDs of those that are not checked, because --limit excludes their hosts.
_elastickv_chosen: "{{ _elastickv_nodes | selectattr('host', 'in', ansible_play_hosts_all) | list }}"
_elastickv_excluded: "{{ _elastickv_nodes | rejectattr('host', 'in', ansible_play_hosts_all) | map(attribute='id') | list }}"
_elastickv_voters: "{{ _elastickv_nodes | rejectattr('learner') | list }}"
_elastickv_quorum: "{{ _elastickv_voters | length | elastickv.cluster.elastickv_quorum }}"
_elastickv_endpoint_addresses: "{{ groups | elastickv.cluster._elastickv_endpoint_addresses(hostvars) }}"
# Several nodes may run on the same machine (inventories/local). Tasks for the machine are only executed for the first one.
_elastickv_on_machine: "{{ _elastickv_chosen | selectattr('machine', 'equalto', elastickv_machine | string) | map(attribute='host') | list }}"
_elastickv_keeps_machine: "{{ inventory_hostname == (_elastickv_on_machine | first) }}"
# The results of gather.yml for all hosts of the play.
_elastickv_facts: >-
  {{ dict(ansible_play_hosts | zip(ansible_play_hosts | map('extract', hostvars) | map(attribute='_elastickv_host', default={}))) }}
# The containers of other clusters that run on this host's machine, and whether any machine has nodes of other clusters.
_elastickv_neighbors: "{{ _elastickv_host.neighbors | default([]) | selectattr('running') | map(attribute='container') | list }}"
_elastickv_shares_machines: "{{ _elastickv_facts.values() | map(attribute='neighbors', default=[]) | select | list | length > 0 }}"

_elastickv_gate_seconds: "{{ 90 if elastickv_gate_seconds is none else elastickv_gate_seconds }}"
# Docker kills a stopping node after this time. The node ends earlier, unless it must still write much data to the disk.
_elastickv_stop_seconds: "{{ 60 | elastickv.cluster._elastickv_stop_seconds }}"
_elastickv_owner: "{{ '' if _elastickv_processes else elastickv_user_id }}"
_elastickv_marker: "{{ elastickv_config_path }}/cluster.json"
_elastickv_former_members_file: "{{ elastickv_config_path }}/former-members"
_elastickv_restore_record_file: "{{ elastickv_config_path }}/restore.json"
_elastickv_neighbors_record_file: "{{ elastickv_config_path }}/neighbors-away"
_elastickv_firewall_file: /etc/elastickv{{ _elastickv_suffix }}/firewall.nft
_elastickv_tls_path: "{{ elastickv_config_path }}/tls"
_elastickv_tls_mode: "{{ 'off' if not elastickv_tls | bool else 'require' if elastickv_tls_required | bool else 'prefer' }}"
_elastickv_authority: "{{ elastickv_tls_authority | elastickv.cluster._elastickv_local_path }}"
_elastickv_secrets: "{{ (elastickv_config_path ~ '/secrets') | elastickv.cluster._elastickv_secrets }}"
_elastickv_encrypted: "{{ (elastickv_encryption_key or elastickv_encryption_key_command) is truthy }}"
# elastickv_scratch_path may have the files of others, so only a directory in it is encrypted.
_elastickv_encrypted_scratch: "{{ elastickv_scratch_path }}/{{ elastickv_container_name }}.scratch"
_elastickv_scratch: "{{ _elastickv_encrypted_scratch if _elastickv_encrypted else elastickv_scratch_path }}"
# The beginning of every command that a message offers.
_elastickv_ansible: >-
  {{ ansible_inventory_sources | elastickv.cluster._elastickv_ansible_command }}{{ _elastickv_ansible_options | default('') }}

# Runs a program with the settings that the role elastickv_backup has written for restic. So no password is on a command line.
_elastickv_with_restic: [systemd-run, --quiet, --wait, --pipe, --collect, "--property=EnvironmentFile={{ _elastickv_restic_file }}"]
_elastickv_backup_program: /usr/local/sbin/elastickv{{ _elastickv_suffix }}-backup
