---
- name: Let the packets of the machine pass again
  ansible.builtin.command:
    argv: [docker, exec, "{{ molecule_prefix }}-{{ item }}", nft, delete, table, inet, molecule_silence]
  loop: "{{ molecule_targets }}"
  changed_when: true
  delegate_to: localhost
  become: false
  run_once: true

- name: Close the old SSH connections
  ansible.builtin.meta: reset_connection

- name: Wait for the SSH connection
  ansible.builtin.wait_for_connection:
    timeout: 60
    sleep: 1
