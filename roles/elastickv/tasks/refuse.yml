---
# Ansible would show a list twice if it were the message of the failure.
- name: Show the problems
  ansible.builtin.debug:
    msg: "{{ _elastickv_problems | map('replace', ': ansible-playbook ', ': ' ~ _elastickv_ansible ~ ' ') | list }}"
  run_once: true

- name: Stop here
  ansible.builtin.fail:
    msg: "{{ _elastickv_outcome }}"
  run_once: true
