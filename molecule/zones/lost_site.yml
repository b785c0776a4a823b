---
- name: Lose the main site, continue on the standby site, and take the lost machines back
  hosts: n5
  gather_facts: false
  vars:
    molecule_main: "{{ ['n1', 'n2', 'n3'] | map('regex_replace', '^', molecule_prefix ~ '-') | list }}"
    molecule_recover: [recover.yml, --limit, "n4,n5"]
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Cut the power of the main site while a client writes there
      ansible.builtin.command:
        argv: "{{ molecule_writes + ['write', hostvars.n1.ansible_host, molecule_build ~ '/writes.json', '--', 'docker', 'kill'] + molecule_main }}"
        chdir: "{{ molecule_project }}"
      environment: "{{ molecule_environment }}"
      changed_when: true
      delegate_to: localhost
      become: false

    - name: Check that the inventory must name the new voters
      ansible.builtin.include_tasks: ../shared/tasks/expect_refusal.yml
      vars:
        molecule_case: no-recovery-without-voters
        molecule_arguments: [--limit, "n4,n5", "{{ molecule_project }}/playbooks/recover.yml"]
        molecule_expected_messages: [The new cluster would have no voter]

    - name: Let the standby site vote
      ansible.builtin.include_tasks: tasks/voters.yml
      vars: {molecule_site: standby}

    - name: Look at what is left
      ansible.builtin.include_tasks: ../shared/tasks/run.yml
      vars:
        molecule_arguments: "{{ molecule_recover }}"
        molecule_expected: [(a learner) (the newest data), No data was changed, later writes are lost]
        molecule_fails: true

    - name: Store the option that the playbook has shown
      ansible.builtin.set_fact:
        molecule_shown: "{{ (molecule_playbook_run.stdout ~ molecule_playbook_run.stderr) | regex_search('elastickv_restore_cluster_id=[0-9a-f]+') }}"

    - name: Continue with it
      ansible.builtin.include_tasks: ../shared/tasks/run.yml
      vars:
        molecule_arguments: "{{ molecule_recover + ['-e', molecule_shown] }}"
        molecule_expected: [This node was a learner, "elastickv_replace=n1,n2,n3"]

    - name: Check the last writes
      ansible.builtin.command:
        argv: "{{ molecule_writes + ['check', hostvars.n5.ansible_host, molecule_build ~ '/writes.json', '5'] }}"
        chdir: "{{ molecule_project }}"
      environment: "{{ molecule_environment }}"
      register: molecule_checked
      changed_when: false
      delegate_to: localhost
      become: false

    - name: Check the data, and write the result
      ansible.builtin.include_tasks: ../shared/tasks/record.yml
      vars:
        molecule_drill: main-site-lost
        molecule_attempt: all voters lose power; recover.yml on the learners
        molecule_verdict: "{{ molecule_checked.stdout }}"

    - name: Let the lost machines return
      ansible.builtin.command:
        argv: "{{ ['docker', 'start'] + molecule_main }}"
      changed_when: true
      delegate_to: localhost
      become: false

    - name: Wait until they continue the former cluster
      ansible.builtin.command:
        argv: [docker, exec, "{{ molecule_main[0] }}", docker, exec, elastickv, /app, leader]
      register: molecule_former
      until: molecule_former.rc == 0
      retries: 60
      delay: 2
      changed_when: false
      delegate_to: localhost
      become: false

    - name: Take them back
      ansible.builtin.include_tasks: ../shared/tasks/run.yml
      vars:
        molecule_arguments: [scale.yml, -e, "elastickv_replace=n1,n2,n3"]

    - name: Check that they are learners
      ansible.builtin.include_tasks: tasks/members.yml
      vars: {molecule_voters: [n4, n5], molecule_leaders: [n4, n5]}

    - name: Check the data, and write the result
      ansible.builtin.include_tasks: ../shared/tasks/record.yml
      vars:
        molecule_drill: main-site-taken-back
        molecule_attempt: the lost machines return; scale.yml
        molecule_verdict: all data is there
