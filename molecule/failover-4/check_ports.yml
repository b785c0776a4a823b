---
- name: Check that nodes and playbooks have needed only port 50051 between the machines
  hosts: elastickv
  gather_facts: false
  tasks:
    - name: Check that the rule of close_ports.yml has dropped nothing
      ansible.builtin.command:
        argv: [nft, list, table, inet, molecule_ports]
      register: molecule_rule
      changed_when: false
      failed_when: "'counter packets 0 ' not in molecule_rule.stdout"
