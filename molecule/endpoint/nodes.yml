---
- name: Stop, restart and replace nodes behind the endpoint
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Run the drill through the endpoint
      ansible.builtin.include_tasks: tasks/run.yml
      vars:
        molecule_arguments:
          [drill.yml, -e, "elastickv_proof_endpoint=true elastickv_drill_stop=n1 elastickv_drill_report_path={{ molecule_build }}/drills"]
        molecule_expected: ["Clients now read and write through {{ molecule_virtual_ip }}:6379", The drill has passed]

    - name: Write the result
      ansible.builtin.include_tasks: ../shared/tasks/record_result.yml
      vars:
        molecule_case: drill-through-the-endpoint
        molecule_attempt: drill.yml stops the leader
        molecule_verdict: linearizable

    - name: Change a setting of all nodes
      ansible.builtin.copy:
        content: ""
        dest: "{{ molecule_build }}/restarted"
        mode: "0644"

    - name: Restart the nodes one after the other
      ansible.builtin.include_tasks: tasks/applications.yml
      vars:
        molecule_drill: rolling-restart
        molecule_fault: site.yml restarts all nodes
        molecule_command: "{{ molecule_run + [molecule_playbooks ~ '/site.yml'] }}"
        molecule_options: [--orderly]

    - name: Check that all nodes have the new setting
      ansible.builtin.command:
        argv: [docker, exec, "{{ molecule_prefix }}-{{ item }}", docker, exec, elastickv, printenv, RESTARTED]
      loop: "{{ groups['elastickv'] }}"
      changed_when: false

    - name: Wait until the endpoint knows n1 as the leader
      ansible.builtin.command:
        argv: [docker, exec, "{{ molecule_prefix }}-e1", /etc/elastickv-endpoint/status]
      register: molecule_status
      until: molecule_status.stdout is match('n1 +\S+ +leader')
      retries: 60
      delay: 1
      changed_when: false

    # Without its network, the machine cannot close its connections.
    - name: Cut the power of the leader
      ansible.builtin.include_tasks: tasks/applications.yml
      vars:
        molecule_drill: leader-loses-power
        molecule_fault: the leader n1 loses power
        molecule_command: [sh, -c, 'docker network disconnect "$0" "$0-n1" && docker kill "$0-n1"', "{{ molecule_prefix }}"]

    - name: Replace the dead machine
      ansible.builtin.include_tasks: tasks/applications.yml
      vars:
        molecule_drill: node-replaced
        molecule_fault: scale.yml replaces n1 by n4, which becomes the leader
        molecule_members: replaced
        molecule_command: "{{ molecule_run + [molecule_playbooks ~ '/scale.yml', '-e', 'elastickv_remove=n1'] }}"
        molecule_options: [--orderly]
        molecule_expected: ["rediss://:PASSWORD@db.example.com:6379/0"]

    - name: Check that all endpoints have the new node instead of the old one
      ansible.builtin.command:
        argv: [docker, exec, "{{ molecule_prefix }}-{{ item }}", /etc/elastickv-endpoint/status]
      loop: "{{ groups['elastickv_endpoint'] }}"
      register: molecule_status
      changed_when: false
      failed_when: molecule_status.stdout | regex_findall('(n\d) .*, ready') != ['n2', 'n3', 'n4'] or 'n1' in molecule_status.stdout
