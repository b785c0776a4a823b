---
# This runs again at the end of the scenario, when most nodes have received the index with a snapshot.
- name: Search at every node
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Check that each search finds exactly the expected keys
      ansible.builtin.command:
        argv: "{{ molecule_catalogue + ['check', hostvars[inventory_hostname].ansible_host] }}"
        chdir: "{{ molecule_project }}"
      environment: "{{ molecule_environment }}"
      changed_when: false
      delegate_to: localhost
      become: false
