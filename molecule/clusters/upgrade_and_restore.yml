---
- name: Upgrade and restore the second cluster
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Choose the new release in the inventory of the cluster jobs
      ansible.builtin.copy:
        content: ""
        dest: "{{ molecule_build }}/upgraded"
        mode: "0644"
      delegate_to: localhost
      become: false
      run_once: true

    - name: Upgrade the cluster jobs
      ansible.builtin.include_tasks: tasks/beside.yml
      vars:
        molecule_drill: second-cluster-upgraded
        molecule_change: cluster jobs upgraded
        molecule_jobs_arguments: ["{{ molecule_playbooks }}/site.yml"]

    - name: Finalize the upgrade, which all nodes must have got for this
      ansible.builtin.command:
        argv: [docker, exec, elastickv-jobs, /app, finalize]
      register: molecule_finalized
      changed_when: true
      failed_when: "'the format version has changed from' not in molecule_finalized.stdout"
      run_once: true

    - name: Check the leaders
      ansible.builtin.include_tasks: tasks/leaders.yml

    - name: Write a key before the backup
      ansible.builtin.command:
        argv: "{{ molecule_jobs_cli + ['-h', ansible_host, 'SET', 'job', 'before'] }}"
      environment: &jobs {REDISCLI_AUTH: only-for-jobs}
      changed_when: true
      delegate_to: localhost
      become: false
      run_once: true

    - name: Make a backup of the cluster jobs
      ansible.builtin.command:
        argv: [systemctl, start, elastickv-jobs-backup-create]
      changed_when: true
      run_once: true

    - name: Change the key after the backup
      ansible.builtin.command:
        argv: "{{ molecule_jobs_cli + ['-h', ansible_host, 'SET', 'job', 'after', 'GET'] }}"
      environment: *jobs
      register: molecule_former
      changed_when: true
      failed_when: molecule_former.stdout != 'before'
      delegate_to: localhost
      become: false
      run_once: true

    - name: Get the ID of the cluster jobs
      ansible.builtin.include_tasks: tasks/jobs_id.yml

    - name: Restore the cluster jobs
      ansible.builtin.include_tasks: tasks/beside.yml
      vars:
        molecule_drill: second-cluster-restored
        molecule_change: cluster jobs restored from its backup
        molecule_jobs_arguments:
          [-e, "elastickv_restore_cluster_id={{ molecule_jobs_id }} elastickv_restore_snapshot=latest", "{{ molecule_playbooks }}/restore.yml"]

    - name: Check that each node has the value of the backup
      ansible.builtin.command:
        argv: "{{ molecule_jobs_cli + ['-h', ansible_host, 'GET', 'job'] }}"
      environment: *jobs
      register: molecule_restored
      changed_when: false
      failed_when: molecule_restored.stdout != 'before'
      delegate_to: localhost
      become: false

    - name: Check the leaders
      ansible.builtin.include_tasks: tasks/leaders.yml
