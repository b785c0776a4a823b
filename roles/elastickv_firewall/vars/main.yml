---
# Only IP addresses: after a reboot, the rules are loaded before the network is available to resolve names.
_elastickv_firewall_members: >-
  {{ _elastickv_nodes | map(attribute='address') | reject('in', _elastickv_host.resolved) | list + _elastickv_host.resolved.values() | flatten }}
