---
- name: Gather the facts of the host
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: gather
  when: not _elastickv_gathered

- name: Check that the cluster loses no protection
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: protections
    rolespec_validate: false
  vars:
    _elastickv_guarded: firewall
  when: not elastickv_firewall_enabled | bool

- name: Configure or remove the firewall rules
  ansible.builtin.include_tasks: "{{ 'configure' if elastickv_firewall_enabled | bool else 'remove' }}.yml"
  when: _elastickv_keeps_machine and (elastickv_firewall_enabled | bool or _elastickv_host.files.firewall is not none)
