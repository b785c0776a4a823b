---
# Checks what clients have noticed, and writes a result that verify.yml checks.
#   molecule_drill       name of the drill or of the change
#   molecule_fault_text  what happened
#   molecule_report      directory with the report of the clients
#   molecule_marks       faults and repairs that the report must contain
#   molecule_survivors   nodes whose clients must not have seen any error, not even one that a second attempt has hidden
- name: Read the report
  ansible.builtin.set_fact:
    molecule_noticed: >-
      {{ lookup('ansible.builtin.file', molecule_report ~ '/report.json') | from_json | dict2items
      | rejectattr('key', 'in', ['timeline', 'leaders']) | items2dict }}
  run_once: true

- name: Check that requests succeeded, that their history is linearizable, and that transactions were atomic
  ansible.builtin.assert:
    that:
      - molecule_noticed.complete
      - molecule_noticed.verdict.verdict == 'linearizable'
      - molecule_noticed.transactions.violations == []
      - molecule_noticed.transactions.long > 0 and molecule_noticed.transactions.watched > 0
      - molecule_noticed.writes.acknowledged > 100
      - molecule_noticed.reads.acknowledged > 100
      - molecule_noticed.marks | map(attribute='kind') | select('in', ['fault', 'repair']) | list == molecule_marks
    fail_msg: >-
      {{ molecule_drill }}: {{ molecule_noticed | dict2items | rejectattr('key', 'equalto', 'nodes') | items2dict | to_json }}
    quiet: true
  run_once: true

- name: Check that no request has failed at the nodes that the fault has not affected
  vars:
    molecule_nodes: "{{ molecule_noticed.nodes | selectattr('id', 'in', molecule_survivors) }}"
    molecule_errors: "{{ molecule_nodes | items2dict(key_name='id', value_name='errors') }}"
  ansible.builtin.assert:
    that:
      - molecule_nodes | selectattr('acknowledged', 'gt', 0) | length == molecule_survivors | length
      - molecule_errors.values() | flatten | length == 0
    fail_msg: "{{ molecule_drill }}: errors at {{ molecule_survivors | join(', ') }}: {{ molecule_errors | to_json }}"
    quiet: true
  run_once: true
  when: molecule_survivors | default([]) | length > 0

- name: Write the result
  vars:
    molecule_result: >-
      {{ {'drill': molecule_drill, 'fault': molecule_fault_text | default(molecule_targets | default([]) | join(', ') ~ ' stopped'),
      'verdict': molecule_noticed.verdict.verdict,
      'operations': molecule_noticed.verdict.operations,
      'transactions': molecule_noticed.transactions,
      'write_gap_seconds': (molecule_noticed.writes.interruptions | first).seconds,
      'read_gap_seconds': (molecule_noticed.reads.interruptions | first).seconds,
      'writes': molecule_noticed.writes.acknowledged, 'reads': molecule_noticed.reads.acknowledged,
      'failed': molecule_noticed.requests.failed, 'unknown': molecule_noticed.requests.unknown,
      'seconds': molecule_noticed.seconds, 'marks': molecule_noticed.marks} }}
  elastickv.cluster.elastickv_files:
    files: [{path: "{{ molecule_build }}/results/{{ molecule_drill }}.json", content: "{{ molecule_result | to_nice_json(indent=2) }}"}]
  delegate_to: localhost
  become: false
  run_once: true
