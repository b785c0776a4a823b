---
- name: Start the nodes of the other clusters if they were stopped, and wait until they have caught up
  elastickv.cluster.elastickv_clusters:
    step: return
    left: "{{ __elastickv_node_neighbors.nodes }}"
    wait: "{{ _elastickv_gate_seconds }}"
    patient: "{{ _elastickv_patient }}"
