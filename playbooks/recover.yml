---
# Continues a cluster that has lost the majority of its machines or disks for ever. The first run changes no data, and shows what is
# left and how to continue:
#   ansible-playbook elastickv.cluster.recover
# Exclude machines that cannot be reached any more:
#   ansible-playbook elastickv.cluster.recover --limit 'elastickv:!n4:!n5'
- name: Check the inventory
  ansible.builtin.import_playbook: parts/group.yml

- name: Continue with the newest data
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  tasks:
    - name: Continue with the newest data
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_restore
        tasks_from: recover

- name: Add the other nodes
  ansible.builtin.import_playbook: site.yml
  vars:
    _elastickv_scale: true

- name: Say what remains to be done
  hosts: elastickv
  gather_facts: false
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Say what remains to be done
      ansible.builtin.debug:
        msg: >-
          Not in the new cluster: {{ _elastickv_excluded | join(', ') }}. Remove these machines from the inventory; or replace them, enter
          their addresses there, and add them: {{ _elastickv_ansible }} elastickv.cluster.scale
      run_once: true
      when: _elastickv_excluded | length > 0
