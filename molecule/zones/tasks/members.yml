---
#   molecule_voters   the IDs of the voters; the other nodes must be learners
#   molecule_leaders  the nodes of which one must become the leader
- name: Wait for the voters and the leader
  vars:
    molecule_found: "{{ molecule_status.stdout | from_json }}"
  ansible.builtin.command:
    argv: [docker, exec, elastickv, /app, status, --json]
  register: molecule_status
  until:
    - molecule_status.rc == 0
    - molecule_found.members | length == groups['elastickv'] | length
    - molecule_found.members | selectattr('suffrage', 'equalto', 'voter') | map(attribute='id') | sort == molecule_voters
    - molecule_found.leader in molecule_leaders
  retries: 60
  delay: 2
  changed_when: false
