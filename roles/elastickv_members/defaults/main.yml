---
elastickv_members_join_seconds: "{{ elastickv_rejoin_seconds | default(0) }}"
_elastickv_members_hosts: "{{ _elastickv_decision.replace + _elastickv_decision.add if _elastickv_decision is defined else [] }}"
