---
- name: Start the machines
  ansible.builtin.command:
    argv: "{{ ['docker', 'start'] + (ansible_play_hosts_all | map('regex_replace', '^', molecule_prefix ~ '-') | list) }}"
  changed_when: true
  delegate_to: localhost
  become: false
  run_once: true

# The Docker engine, the firewall and the containers must start without a playbook.
- name: Wait until the machines are ready
  ansible.builtin.include_tasks: "{{ molecule_faults }}../ready.yml"
