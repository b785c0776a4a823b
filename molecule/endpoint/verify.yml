---
- name: Verify the cluster with its new member, and the endpoints
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Run verify.yml
      ansible.builtin.include_tasks: tasks/run.yml
      vars:
        molecule_members: replaced
        molecule_arguments: [verify.yml]

- name: Check that all drills have run, and show their results
  ansible.builtin.import_playbook: ../shared/results.yml

- name: Check the pauses that Celery and boto3 have noticed
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Check that each pause was under 5 s
      vars:
        molecule_summary_of_drills: "{{ (lookup('ansible.builtin.file', molecule_build ~ '/summary.json') | from_json).drills }}"
      ansible.builtin.assert:
        that: item.pauses.values() | max < 5
        fail_msg: "{{ item.drill }}: {{ item.pauses }}"
        quiet: true
      loop: "{{ molecule_summary_of_drills | selectattr('pauses', 'defined') | list }}"
      loop_control:
        label: "{{ item.drill }}"
