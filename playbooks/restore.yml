---
# Replaces the data of the cluster by a backup, and keeps the present data beside it. docs/disasters.md describes the sources:
#   ansible-playbook elastickv.cluster.restore -e elastickv_restore_cluster_id=<ID> -e elastickv_restore_snapshot=latest
- name: Check the inventory
  ansible.builtin.import_playbook: parts/group.yml

- name: Restore the data on one host
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  vars:
    _elastickv_gathered: true
  pre_tasks:
    - name: Gather the facts of the hosts, and check the image
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_image
        tasks_from: preflight
      vars:
        _elastickv_gathered: false
  roles:
    - role: elastickv.cluster.elastickv_docker_engine
    - role: elastickv.cluster.elastickv_image
    - role: elastickv.cluster.elastickv_restore

- name: Add the other nodes
  ansible.builtin.import_playbook: site.yml
  vars:
    _elastickv_scale: true
    _elastickv_backup_timers: "{{ _elastickv_restore_own_repository }}"

- name: Show how to go back
  hosts: elastickv[0]
  gather_facts: false
  tasks:
    - name: Show how to go back
      vars:
        __elastickv_ansible: "{{ ansible_inventory_sources | elastickv.cluster.elastickv_ansible_command }}"
      ansible.builtin.debug:
        msg:
          - "The former data is in aside-<time> in the data directory of each machine. To go back to it:"
          - "1. {{ __elastickv_ansible }} elastickv.cluster.stop elastickv.cluster.cleanup"
          - "2. On each machine, replace everything else in the data directory by the content of aside-<time>, and delete
            {{ elastickv_config_path | default('/etc/elastickv') }}/cluster.json."
          - "3. {{ __elastickv_ansible }} elastickv.cluster.site"
      when:
        - elastickv_restore_cluster_id | default('') | length > 0
        - not ansible_check_mode
