---
- name: Stop a zone, maintain machines, and move the voters to the standby site and back
  hosts: n5
  gather_facts: false
  vars:
    molecule_scale: "{{ molecule_project }}/playbooks/scale.yml"
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Check the deployment
      ansible.builtin.include_tasks: tasks/members.yml
      vars: {molecule_voters: [n1, n2, n3], molecule_leaders: [n1]}

    - name: Write values of every type
      ansible.builtin.include_tasks: ../shared/tasks/write_data.yml

    - name: Stop the preferred zone
      vars:
        molecule_drill: zone-stopped
        molecule_report: "{{ molecule_build }}/drills/{{ molecule_drill }}"
      block:
        - name: Write values that must exist at the end
          ansible.builtin.include_tasks: ../shared/tasks/write_values.yml

        - name: Run the drill
          ansible.builtin.include_tasks: ../shared/tasks/run.yml
          vars:
            molecule_arguments: [drill.yml, -e, elastickv_drill_zone=a, -e, "{{ {'_elastickv_proof_report': molecule_report} | to_json }}"]
            molecule_expected: [Stop n1; reads and writes must succeed, The drill has passed]

        - name: Check that the clients of the other zones have seen no error
          ansible.builtin.include_tasks: ../shared/tasks/record_report.yml
          vars: {molecule_fault_text: zone a stopped, molecule_marks: [fault, repair], molecule_survivors: [n2, n3]}

        - name: Check that the leadership returns
          ansible.builtin.include_tasks: tasks/members.yml
          vars: {molecule_voters: [n1, n2, n3], molecule_leaders: [n1]}

    - name: Restart Docker on the machines of a learner and of the leader
      ansible.builtin.include_tasks: ../shared/tasks/change.yml
      vars:
        molecule_drill: maintenance
        molecule_change: Docker restarted on n4 and n1
        molecule_arguments:
          - --limit
          - n1,n4
          - -e
          - "elastickv_maintain_tasks={{ molecule_project }}/molecule/day2/tasks/restart_docker.yml"
          - "{{ molecule_project }}/playbooks/maintain.yml"

    - name: Check that both had their turn
      ansible.builtin.assert:
        that: molecule_playbook_run.stdout | regex_findall('Changing (n[0-9])') | unique | sort == ['n1', 'n4']
        quiet: true

    - name: Check that the learners are still learners, and that the leadership returns
      ansible.builtin.include_tasks: tasks/members.yml
      vars: {molecule_voters: [n1, n2, n3], molecule_leaders: [n1]}

    - name: Let the standby site vote
      ansible.builtin.include_tasks: tasks/voters.yml
      vars: {molecule_site: standby}

    - name: Look at the move in check mode
      ansible.builtin.include_tasks: ../shared/tasks/run.yml
      vars:
        molecule_arguments: [scale.yml, --check]
        molecule_expected: ["n1: would become a learner", "n4: would become a voter", does not survive the loss of zone standby]

    - name: Move the voters to the standby site
      ansible.builtin.include_tasks: ../shared/tasks/change.yml
      vars:
        molecule_drill: move-to-standby
        molecule_change: n4 and n5 promoted, the others demoted
        molecule_arguments: ["{{ molecule_scale }}"]

    - name: Check that the standby site leads
      ansible.builtin.include_tasks: tasks/members.yml
      vars: {molecule_voters: [n4, n5], molecule_leaders: [n4, n5]}

    - name: Let the main site vote again
      ansible.builtin.include_tasks: tasks/voters.yml
      vars: {molecule_site: main}

    - name: Take the first step, as a run does that is interrupted then
      ansible.builtin.command:
        argv: [docker, exec, elastickv, /app, member, promote, n2]
      changed_when: true

    - name: Move the voters back
      ansible.builtin.include_tasks: ../shared/tasks/change.yml
      vars:
        molecule_drill: move-back
        molecule_change: n4 and n5 demoted, after an interruption
        molecule_arguments: ["{{ molecule_scale }}"]

    - name: Check that no node was restarted
      ansible.builtin.assert:
        that: molecule_playbook_run.stdout is not search('Changing n[0-9]')
        quiet: true

    - name: Check that the main site leads again
      ansible.builtin.include_tasks: tasks/members.yml
      vars: {molecule_voters: [n1, n2, n3], molecule_leaders: [n1, n2, n3]}
