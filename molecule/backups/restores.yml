---
- name: Restore the cluster
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  vars:
    molecule_restore: "{{ molecule_project }}/playbooks/restore.yml"
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Make a backup
      ansible.builtin.command:
        argv: [systemctl, start, elastickv-backup-create]
      changed_when: true
      run_once: true

    - name: Delete a key, and write another one, after the backup
      ansible.builtin.command:
        argv: "{{ molecule_redis_cli + ['-h', ansible_host] + item }}"
      environment: "{{ molecule_environment }}"
      loop: [[DEL, "kept:hash"], [SET, molecule:after-the-backup, "1"]]
      changed_when: true
      delegate_to: localhost
      become: false
      run_once: true

    - name: Get the ID of the cluster
      ansible.builtin.include_tasks: ../shared/tasks/state.yml

    - name: Restore the latest backup
      ansible.builtin.command:
        argv: >-
          {{ molecule_run + ['-e', 'elastickv_restore_cluster_id=' ~ molecule_state.cluster, '-e', 'elastickv_restore_snapshot=latest',
          molecule_restore] }}
      changed_when: true
      delegate_to: localhost
      become: false
      run_once: true

    - name: Check that the later key does not exist
      ansible.builtin.command:
        argv: "{{ molecule_redis_cli + ['-h', ansible_host, 'EXISTS', 'molecule:after-the-backup'] }}"
      environment: "{{ molecule_environment }}"
      register: molecule_exists
      changed_when: false
      failed_when: molecule_exists.stdout != '0'
      delegate_to: localhost
      become: false

    - name: Check the data and write the result
      ansible.builtin.include_tasks: tasks/record.yml
      vars:
        molecule_drill: latest-backup-restored
        molecule_attempt: a key is deleted by mistake; restore.yml with restic

    - name: Get the ID of the new cluster
      ansible.builtin.include_tasks: ../shared/tasks/state.yml

    - name: Write more keys
      vars:
        molecule_script: for i = 1, 5000 do redis.call('SET', 'molecule:more:' .. i, i) end
      ansible.builtin.command:
        argv: "{{ molecule_redis_cli + ['-h', ansible_host, 'EVAL', molecule_script, '0'] }}"
      environment: "{{ molecule_environment }}"
      changed_when: true
      delegate_to: localhost
      become: false
      run_once: true

    - name: Calculate a digest of all keys
      ansible.builtin.command:
        argv: "{{ molecule_data + ['digest', ansible_host] }}"
        chdir: "{{ molecule_project }}"
      environment: "{{ molecule_environment }}"
      register: molecule_before
      changed_when: false
      delegate_to: localhost
      become: false
      run_once: true

    - name: Delete all keys
      ansible.builtin.command:
        argv: "{{ molecule_redis_cli + ['-h', ansible_host, 'FLUSHALL'] }}"
      environment: "{{ molecule_environment }}"
      register: molecule_flushed
      changed_when: true
      failed_when: molecule_flushed.stdout != 'OK'
      delegate_to: localhost
      become: false
      run_once: true

    - name: Ask the archive when that was
      ansible.builtin.command:
        argv: [docker, exec, "{{ elastickv_container_name }}-archive", /app, restore, /archive, --list]
      register: molecule_listing
      until: "'FLUSHALL from' in molecule_listing.stdout"
      retries: 30
      delay: 1
      changed_when: false
      run_once: true

    - name: Restore the moment before
      ansible.builtin.command:
        argv: >-
          {{ molecule_run + ['-e', 'elastickv_restore_cluster_id=' ~ molecule_state.cluster,
          '-e', 'elastickv_restore_to=' ~ molecule_listing.stdout_lines[-1].partition('restore ')[2], molecule_restore] }}
      changed_when: true
      delegate_to: localhost
      become: false
      run_once: true

    - name: Compare all keys
      ansible.builtin.command:
        argv: "{{ molecule_data + ['digest', ansible_host] }}"
        chdir: "{{ molecule_project }}"
      environment: "{{ molecule_environment }}"
      register: molecule_after
      changed_when: false
      failed_when: molecule_after.stdout != molecule_before.stdout
      delegate_to: localhost
      become: false
      run_once: true

    - name: Check the data and write the result
      ansible.builtin.include_tasks: tasks/record.yml
      vars:
        molecule_drill: flushall-undone
        molecule_attempt: FLUSHALL; restore.yml with the time that the archive shows
