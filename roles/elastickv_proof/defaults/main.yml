---
elastickv_proof_max_failed: 0
elastickv_proof_max_unknown: 0
elastickv_proof_max_write_seconds: 3
elastickv_proof_max_read_seconds: 3
elastickv_proof_transactions: true
elastickv_proof_title: Change of the cluster
elastickv_proof_seconds: 3
elastickv_proof_pause_ms: 50
elastickv_proof_report_path: "{{ lookup('ansible.builtin.env', 'PWD') }}/build/proofs{{ _elastickv_suffix }}"
elastickv_proof_program: "{{ ansible_playbook_python | dirname }}/elastickv"
elastickv_proof_host: ""
elastickv_proof_endpoint: false
elastickv_proof_event_kind: note
elastickv_proof_most_seconds: 7200
