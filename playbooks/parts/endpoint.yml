---
# This play comes last in a playbook. So a machine that fails or cannot be reached prevents no change of the cluster.
- name: Give clients one address for the cluster
  hosts: >-
    {{ 'elastickv_endpoint' if groups['elastickv_endpoint'] | default([]) and not _elastickv_endpoint_later | default(false) else 'elastickv:!all' }}
  become: true
  gather_facts: false
  strategy: ansible.builtin.linear
  any_errors_fatal: false
  timeout: 0
  roles:
    - role: elastickv.cluster.elastickv_endpoint
      tags: [endpoint]
