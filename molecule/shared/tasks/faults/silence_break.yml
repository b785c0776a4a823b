---
# As after a power loss, nothing closes or refuses the connections of the machine. SSH could not report the result.
- name: Drop all packets from and to the machine
  ansible.builtin.command:
    argv: [docker, exec, --interactive, "{{ molecule_prefix }}-{{ item }}", nft, --file, "-"]
    stdin: |
      table inet molecule_silence {
        chain input {
          type filter hook input priority -30; policy drop;
          iif "lo" accept
        }
        chain output {
          type filter hook output priority -30; policy drop;
          oif "lo" accept
        }
      }
  loop: "{{ molecule_targets }}"
  changed_when: true
  delegate_to: localhost
  become: false
  run_once: true
