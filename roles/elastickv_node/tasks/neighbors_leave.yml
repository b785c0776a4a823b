---
# Before the machine of __elastickv_node_turn goes down. A playbook of another cluster could stop a second node of that cluster
# meanwhile, so this run takes its locks, too. It does so in every turn, because a reboot ends the locks on a machine.
- name: Check that no playbook is changing another cluster on these machines
  elastickv.cluster.elastickv_lock:
    name: "{{ item.lock }}"
    force: "{{ elastickv_unlock }}"
  loop: "{{ _elastickv_host.neighbors }}"
  loop_control:
    label: "{{ item.container }}"
  any_errors_fatal: true

- name: Check that the other clusters have a quorum without the machine, and move their leaders away
  elastickv.cluster.elastickv_clusters:
    step: leave
    containers: "{{ _elastickv_host.neighbors | map(attribute='container') | list }}"
    record: "{{ _elastickv_neighbors_record_file }}"
    wait: "{{ _elastickv_gate_seconds }}"
  register: __elastickv_node_neighbors
  any_errors_fatal: true
  when: inventory_hostname == __elastickv_node_turn.host
