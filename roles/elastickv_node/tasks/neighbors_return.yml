---
- name: Start the nodes of the other clusters if they were stopped, and wait until they have caught up
  elastickv.cluster.elastickv_clusters:
    step: return
    left: "{{ __elastickv_node_neighbors.nodes }}"
    record: "{{ _elastickv_neighbors_record_file }}"
    wait: "{{ _elastickv_gate_seconds }}"
    patient: "{{ _elastickv_patient }}"
