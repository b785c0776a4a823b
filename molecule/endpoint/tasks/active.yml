---
# Sets molecule_active to the host that has the virtual IP address.
- name: List the addresses of both machines
  ansible.builtin.command:
    argv: [docker, exec, "{{ molecule_prefix }}-{{ item }}", ip, -oneline, address]
  loop: [e1, e2]
  register: molecule_addresses
  changed_when: false

- name: Store which machine has the virtual IP address
  vars:
    molecule_holders: "{{ molecule_addresses.results | selectattr('stdout', 'contains', molecule_virtual_ip ~ '/') | map(attribute='item') | list }}"
  ansible.builtin.set_fact:
    molecule_active: "{{ molecule_holders | first }}"
