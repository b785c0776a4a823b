---
- name: Check that all drills have run, and show their results
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Summarize the results
      ansible.builtin.command:
        argv: >-
          {{ [ansible_playbook_python, molecule_project ~ '/molecule/shared/summary.py', molecule_build] + molecule_drills }}
      register: molecule_summary
      changed_when: false
      failed_when: false

    - name: Show the summary
      ansible.builtin.debug:
        msg: "{{ molecule_summary.stdout_lines + molecule_summary.stderr_lines }}"

    - name: Check that every drill has a result
      ansible.builtin.assert:
        that: molecule_summary.rc == 0
        quiet: true
