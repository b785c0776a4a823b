---
# The rule stays for the whole scenario. check_ports.yml reads its counter.
- name: Admit only port 50051 between the machines
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Drop connections of other nodes to all other ports
      vars:
        molecule_others: "{{ groups['elastickv'] | difference([inventory_hostname]) | map('extract', hostvars, 'ansible_host') }}"
      ansible.builtin.command:
        argv: [nft, --file, "-"]
        stdin: |
          table inet molecule_ports {
            chain input {
              type filter hook input priority -20; policy accept;
              ip saddr { {{ molecule_others | join(', ') }} } tcp flags & (syn | ack) == syn tcp dport != 50051 counter drop
            }
          }
      changed_when: true
