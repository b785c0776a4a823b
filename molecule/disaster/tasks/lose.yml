---
# Ends machines while a client writes.
#   molecule_written_to  the host to which the client writes
#   molecule_lost        the machines
#   molecule_end         the command of Docker that ends them
- name: Write until the machines are gone
  ansible.builtin.command:
    argv: >-
      {{ molecule_writes + ['write', hostvars[molecule_written_to].ansible_host, molecule_build ~ '/writes.json', '--', 'docker']
      + molecule_end + molecule_lost | map('regex_replace', '^', molecule_prefix ~ '-') | list }}
    chdir: "{{ molecule_project }}"
  environment: "{{ molecule_environment }}"
  changed_when: true
