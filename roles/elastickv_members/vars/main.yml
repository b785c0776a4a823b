---
# The nodes that are replaced or added, in this order.
_elastickv_members_hosts: "{{ _elastickv_decision.replace + _elastickv_decision.add }}"
_elastickv_members_joining: "{{ _elastickv_members_hosts | map('extract', dict(groups['elastickv'] | zip(_elastickv_nodes))) | list }}"
_elastickv_members_replaced: "{{ _elastickv_members_joining | selectattr('host', 'in', _elastickv_decision.replace) | list }}"
_elastickv_members_promoted: "{{ _elastickv_decision.promote | map('extract', dict(groups['elastickv'] | zip(_elastickv_nodes))) | list }}"
_elastickv_members_demoted: "{{ _elastickv_decision.demote | map('extract', dict(groups['elastickv'] | zip(_elastickv_nodes))) | list }}"
# IDs of the learners before any member is promoted or demoted.
_elastickv_members_learners: >-
  {{ (_elastickv_nodes | selectattr('learner') | reject('in', _elastickv_members_demoted) | list + _elastickv_members_promoted)
  | map(attribute='id') | list }}
# IDs of the members to remove.
_elastickv_members_leaving: "{{ elastickv_remove | elastickv.cluster._elastickv_names }}"
_elastickv_members_present: "{{ _elastickv_status.members | map(attribute='id') | list }}"
# IDs of the members before their removal began, which may have been in an earlier run.
_elastickv_members_before: >-
  {{ ([_elastickv_members_present] + _elastickv_facts.values() | map(attribute='files.former_members', default='') | select | map('split') | list)
  | select('superset', _elastickv_members_leaving) | first | default([]) }}
