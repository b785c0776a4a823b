---
- name: Get the status of both clusters
  ansible.builtin.command:
    argv: [docker, exec, "{{ item }}", /app, status, --wait=60s, --json]
  loop: [elastickv, elastickv-jobs]
  register: molecule_both
  changed_when: false
  run_once: true

- name: Check that there are two clusters, whose leaders are on different machines
  vars:
    molecule_statuses: "{{ molecule_both.results | map(attribute='stdout') | map('from_json') | list }}"
  ansible.builtin.assert:
    that:
      - molecule_statuses[0].cluster_id != molecule_statuses[1].cluster_id
      - molecule_statuses[0].leader != molecule_statuses[1].leader
    quiet: true
  run_once: true
