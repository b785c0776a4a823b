---
# Without this play, a playbook would succeed and do nothing.
- name: Check the inventory
  hosts: "{{ groups | elastickv.cluster.elastickv_without_group }}"
  gather_facts: false
  tags: [always]
  tasks:
    - name: Check that the inventory has the group elastickv
      ansible.builtin.fail:
        msg: >-
          Nothing was changed. The inventory has no host in the group elastickv (its groups are {{ groups | join(', ') }}); check the path
          after -i. If your group has another name, rename it, or make it a child of elastickv, in an INI file with [elastickv:children]
      run_once: true
