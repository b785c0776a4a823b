---
- name: Say what was restored, and what remains to be done
  ansible.builtin.debug:
    msg: >-
      {{ _elastickv_restore_record | elastickv.cluster._elastickv_restore_report(_elastickv_excluded, elastickv_config_path,
      _elastickv_restore_own_repository)
      | map('replace', ': ansible-playbook ', ': ' ~ _elastickv_ansible ~ ' ') | list }}
  when: not ansible_check_mode
  run_once: true

- name: Read what the playbooks have told the node
  ansible.builtin.slurp:
    src: "{{ elastickv_data_path }}/playbooks.json"
  register: __elastickv_restore_told
  when: not ansible_check_mode

# This comes last, because the same command is a new restore from now on. One task writes both files, so that `doctor` says
# "unfinished" for as long as the record does.
- name: Record that the restore has finished
  elastickv.cluster.elastickv_files:
    files:
      - path: "{{ elastickv_data_path }}/playbooks.json"
        content: "{{ dict((__elastickv_restore_told.content | b64decode | from_json).items() | rejectattr(0, 'eq', 'unfinished')) | to_json | string }}"
      - path: "{{ _elastickv_restore_record_file }}"
        content: "{{ _elastickv_restore_record | combine({'finished': true}) | to_nice_json(indent=2) }}\n"
  when: not ansible_check_mode
