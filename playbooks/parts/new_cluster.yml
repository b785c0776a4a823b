---
# The steps of restore.yml and recover.yml, which differ only in how the data are chosen.
- name: Check the inventory
  ansible.builtin.import_playbook: group.yml

- name: Begin a new cluster on one host
  hosts: elastickv
  gather_facts: false
  strategy: ansible.builtin.linear
  any_errors_fatal: true
  timeout: 0
  vars:
    _elastickv_gathered: "{{ elastickv_preflight_hosts | bool and ansible_skip_tags | intersect(['preflight', 'always']) | length == 0 }}"
    _elastickv_exclusive: true
    _elastickv_preflight_image: true
    _elastickv_restore_step: begin
  roles:
    - role: elastickv.cluster.elastickv_preflight
      tags: [preflight, always]
  tasks:
    - name: Check what would be replaced
      ansible.builtin.import_role:
        name: elastickv.cluster.elastickv_restore
        tasks_from: check

    - name: Set up the machines
      ansible.builtin.import_tasks: ../tasks/machines.yml

    - name: Replace the data
      ansible.builtin.import_role:
        name: elastickv.cluster.elastickv_restore
        tasks_from: replace

- name: Add the other nodes
  ansible.builtin.import_playbook: ../site.yml
  vars:
    _elastickv_scale: true
    _elastickv_restore_step: join
    _elastickv_site_hosts: "{{ 'elastickv:!all' if ansible_check_mode else 'elastickv' }}"
    _elastickv_backup_timers: "{{ _elastickv_restore_own_repository }}"

- name: Report the result
  hosts: elastickv
  gather_facts: false
  strategy: ansible.builtin.linear
  any_errors_fatal: true
  timeout: 0
  tasks:
    - name: Report the result
      ansible.builtin.import_role:
        name: elastickv.cluster.elastickv_restore
        tasks_from: finish

- name: Set up the endpoints
  ansible.builtin.import_playbook: endpoint.yml
