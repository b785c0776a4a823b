---
# Checks what clients have noticed, and writes a result that verify.yml checks.
#   molecule_drill       name of the drill or of the change
#   molecule_fault_text  what happened
#   molecule_report      directory with the report of the clients
#   molecule_marks       faults and repairs that the report must contain
#   molecule_survivors   nodes whose clients must not have seen any error, not even one that a second attempt has hidden
- name: Read the report
  ansible.builtin.slurp:
    src: "{{ molecule_report }}/report.json"
  register: molecule_report_file
  delegate_to: localhost
  become: false
  run_once: true

- name: Check that requests succeeded, that their history is linearizable, and that transactions were atomic
  vars:
    molecule_figures: "{{ molecule_report_file.content | b64decode | from_json }}"
  ansible.builtin.assert:
    that:
      - molecule_figures.complete
      - molecule_figures.verdict.verdict == 'linearizable'
      - molecule_figures.transactions.violations == []
      # day2 begins with a release that has these faults.
      - >-
        (molecule_figures.transactions.long > 0 and molecule_figures.transactions.watched > 0)
        or (molecule_scenario == 'day2' and 'known faults' in molecule_figures.transactions.unchecked)
      - molecule_figures.writes.acknowledged > 100
      - molecule_figures.reads.acknowledged > 100
      - molecule_figures.marks | map(attribute='kind') | select('in', ['fault', 'repair']) | list == molecule_marks
    fail_msg: >-
      {{ molecule_drill }}: {{ molecule_figures | dict2items | rejectattr('key', 'in', ['timeline', 'nodes', 'leaders'])
      | items2dict | to_json }}
    quiet: true
  run_once: true

- name: Check that no request has failed at the nodes that the fault has not affected
  vars:
    molecule_nodes: "{{ (molecule_report_file.content | b64decode | from_json).nodes | selectattr('id', 'in', molecule_survivors) }}"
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
    molecule_figures: "{{ molecule_report_file.content | b64decode | from_json }}"
  ansible.builtin.copy:
    content: >-
      {{ {'drill': molecule_drill, 'fault': molecule_fault_text | default(molecule_targets | default([]) | join(', ') ~ ' stopped'),
      'verdict': molecule_figures.verdict.verdict,
      'operations': molecule_figures.verdict.operations,
      'transactions': molecule_figures.transactions,
      'write_gap_seconds': (molecule_figures.writes.interruptions | first).seconds,
      'read_gap_seconds': (molecule_figures.reads.interruptions | first).seconds,
      'writes': molecule_figures.writes.acknowledged, 'reads': molecule_figures.reads.acknowledged,
      'failed': molecule_figures.requests.failed, 'unknown': molecule_figures.requests.unknown,
      'seconds': molecule_figures.seconds, 'marks': molecule_figures.marks} | to_nice_json(indent=2) }}
    dest: "{{ molecule_build }}/results/{{ molecule_drill }}.json"
    mode: "0644"
  delegate_to: localhost
  become: false
  run_once: true
