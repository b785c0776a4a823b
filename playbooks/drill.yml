---
# Step 7 of the guide: stops nodes while clients run, checks that reads and writes still work, starts the nodes again in
# any case, and writes a report. By default it stops as many nodes as the cluster tolerates. To choose them:
#   ansible-playbook elastickv.cluster.drill -e '{"elastickv_drill_stop": ["n1", "n3"]}'
#   ansible-playbook elastickv.cluster.drill -e elastickv_drill_zone=a
- name: Check the inventory
  ansible.builtin.import_playbook: parts/group.yml

- name: Test the cluster while nodes are stopped
  hosts: elastickv
  gather_facts: false
  strategy: ansible.builtin.linear
  any_errors_fatal: true
  timeout: 0
  pre_tasks:
    - name: Check the secrets
      ansible.builtin.import_role:
        name: elastickv.cluster.elastickv
        tasks_from: secrets
        rolespec_validate: false
  roles:
    - role: elastickv.cluster.elastickv_drill
