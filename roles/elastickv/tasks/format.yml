---
# The role elastickv_preflight reports the same among its other findings. This is for the plays that come before it.
- name: Refuse a cluster whose format is too old
  vars:
    _elastickv_problems: "{{ _elastickv_nodes | elastickv.cluster._elastickv_format_problems(_elastickv_status) }}"
    _elastickv_outcome: Nothing was changed. The format of the cluster is too old; solve the problem above first
  ansible.builtin.import_tasks: refuse.yml
  when: _elastickv_problems | length > 0
