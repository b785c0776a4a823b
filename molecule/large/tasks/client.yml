---
#   molecule_action  an action of tests/kit/clients/large_values.py; `write` goes on in the background
- name: Run the client
  ansible.builtin.command:
    argv: >-
      {{ [ansible_playbook_python, '-m', 'tests.kit.clients.large_values', molecule_action,
      groups['elastickv'] | map('extract', hostvars, 'ansible_host') | join(','), molecule_build, molecule_megabytes | string] }}
    chdir: "{{ molecule_project }}"
  environment: "{{ molecule_environment }}"
  async: "{{ 5 * 3600 if molecule_action == 'write' else 0 }}"
  poll: 0
  register: molecule_client
  changed_when: true
  delegate_to: localhost
  become: false
  run_once: true
