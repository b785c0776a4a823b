---
- name: Find the leaders of the clusters on the machine
  elastickv.cluster.elastickv_clusters:
    containers: "{{ [elastickv_container_name] + _elastickv_host.neighbors | map(attribute='container') | list }}"
  register: __elastickv_node_clusters

- name: Transfer the leadership to a machine with fewer leaders
  vars:
    __elastickv_node_found: "{{ dict(ansible_play_hosts | zip(ansible_play_hosts | map('extract', hostvars, '__elastickv_node_clusters'))) }}"
  elastickv.cluster.elastickv_leader:
    program: [docker, exec, "{{ item.container }}", /app]
    nodes: "{{ item.addresses }}"
    target: "{{ item.id }}"
  loop: >-
    {{ _elastickv_nodes | elastickv.cluster._elastickv_leader_moves(__elastickv_node_found, __elastickv_node_all_clusters | default(false))
    | selectattr('host', 'equalto', inventory_hostname) | list }}
  loop_control:
    label: "{{ item.container }}"
