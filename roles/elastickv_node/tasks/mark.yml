---
- name: Write the marker with the cluster's ID
  vars:
    # With the name in both files, the playbooks of other clusters leave these directories alone.
    __elastickv_node_name: "{{ {'cluster_name': _elastickv_name | string} if _elastickv_name else {} }}"
    __elastickv_node_ids: "{{ {'cluster_id': _elastickv_node_cluster_id | string, 'node_id': elastickv_id | string} | combine(__elastickv_node_name) }}"
    # With this note, the command that replaces a node can be repeated, although the node has data again.
    __elastickv_node_marker: >-
      {{ __elastickv_node_ids | combine({'replaced': 'yes'} if inventory_hostname in elastickv_replace | elastickv.cluster._elastickv_names else {}) }}
    # With this, `doctor` names an interrupted restore instead of its consequences. The end of the restore removes it.
    __elastickv_node_restore: >-
      {{ {'unfinished': _elastickv_restore_record | elastickv.cluster._elastickv_restore_continuation(_elastickv_ansible)}
      if _elastickv_restore_step and _elastickv_restore_record is defined else {} }}
    # With this, `elastickv status` and the console offer commands that work as they are.
    __elastickv_node_playbooks: >-
      {{ {'command': _elastickv_ansible, 'container': elastickv_container_name,
      'hosts': _elastickv_nodes | items2dict(key_name='id', value_name='host')}
      | combine(__elastickv_node_name, __elastickv_node_restore) | to_json | string }}
  elastickv.cluster.elastickv_files:
    files:
      - {path: "{{ _elastickv_marker }}", content: "{{ __elastickv_node_marker | to_nice_json(indent=2) }}\n"}
      - {path: "{{ elastickv_data_path }}/playbooks.json", content: "{{ __elastickv_node_playbooks | string }}"}
  # Another controller or inventory is no change of the cluster.
  changed_when: __elastickv_node_ids != dict(_elastickv_host.marker.items() | rejectattr(0, 'equalto', 'replaced'))
  when:
    - _elastickv_node_cluster_id | length > 0
    - __elastickv_node_marker != _elastickv_host.marker or __elastickv_node_playbooks | string != _elastickv_host.files.playbooks
