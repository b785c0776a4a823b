---
_elastickv_firewall_table: elastickv{{ _elastickv_suffix }}
# Only IP addresses: after a reboot, the rules are loaded before the network is available to resolve names.
_elastickv_firewall_names: "{{ _elastickv_nodes | map(attribute='address') | select('in', _elastickv_host.resolved) | list }}"
_elastickv_firewall_members: >-
  {{ _elastickv_nodes | map(attribute='address') | reject('in', _elastickv_host.resolved) | list
  + _elastickv_firewall_names | map('extract', _elastickv_host.resolved) | flatten }}
# The name of an endpoint that does not resolve is left out, so that it cannot prevent a repair of the cluster.
_elastickv_firewall_endpoints: >-
  {{ _elastickv_endpoint_addresses | reject('in', _elastickv_host.resolved) | list
  + _elastickv_endpoint_addresses | select('in', _elastickv_host.resolved) | map('extract', _elastickv_host.resolved) | flatten }}
