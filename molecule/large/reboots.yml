---
- name: Reboot every machine
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Run maintain.yml
      ansible.builtin.include_tasks: ../shared/tasks/change.yml
      vars:
        molecule_drill: reboots
        molecule_change: maintain.yml reboots each machine
        molecule_arguments: [-e, "elastickv_maintain_tasks={{ playbook_dir }}/tasks/reboot.yml", "{{ molecule_playbooks }}/maintain.yml"]
