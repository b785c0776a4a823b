---
# Runs a command line in the directory of the operator, who has only the collection and an ansible-core.
#   molecule_ansible   oldest or newest
#   molecule_line      the command line
#   molecule_expected  texts that the output must contain once
#   molecule_fails     whether the command must fail
- name: Run the command
  ansible.builtin.command:
    argv:
      - env
      - --ignore-environment
      - HOME={{ lookup('ansible.builtin.env', 'HOME') }}
      - LANG=C.UTF-8
      - PATH={{ molecule_ansibles }}/{{ molecule_ansible }}/bin:/usr/bin:/bin
      - ANSIBLE_COLLECTIONS_PATH={{ molecule_build }}/collections
      - ANSIBLE_SSH_COMMON_ARGS=-F {{ molecule_build }}/ssh_config
      - sh
      - -c
      - "{{ molecule_line }} 2>&1"
    chdir: "{{ molecule_home }}"
  register: molecule_ran
  changed_when: true
  failed_when: false
  delegate_to: localhost
  vars: {ansible_become: false}
  run_once: true

- name: Show its output
  ansible.builtin.debug:
    msg: "{{ molecule_ran.stdout }}"
  run_once: true

- name: Check that the output is short, and has the expected texts
  ansible.builtin.assert:
    that:
      - (molecule_ran.rc != 0) == molecule_fails | default(false)
      - molecule_ran.stdout.count(item) == 1
      - molecule_ran.stdout_lines | length < 60
      - "'[WARNING]' not in molecule_ran.stdout and '[DEPRECATION' not in molecule_ran.stdout"
    quiet: true
  loop: "{{ molecule_expected }}"
  run_once: true
