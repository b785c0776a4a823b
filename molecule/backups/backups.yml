---
- name: Back up the cluster
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  vars:
    molecule_backup: "{{ molecule_project }}/playbooks/backup.yml"
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Write values of every type
      ansible.builtin.include_tasks: ../shared/tasks/write_data.yml

    - name: Set up backups
      ansible.builtin.command:
        argv: "{{ molecule_run + [molecule_backup] }}"
      changed_when: true
      delegate_to: localhost
      become: false
      run_once: true

    - name: Check that the cluster has a verified backup at once
      ansible.builtin.command:
        argv: [docker, exec, "{{ elastickv_container_name }}", /app, status, --json]
      register: molecule_status
      changed_when: false
      failed_when: (molecule_status.stdout | from_json).nodes | rejectattr('backup_verified') | length > 0
      run_once: true

    - name: Check that a second run changes nothing
      ansible.builtin.command:
        argv: "{{ molecule_run + [molecule_backup] }}"
      environment: {ANSIBLE_NOCOLOR: "1", ANSIBLE_FORCE_COLOR: "0"}
      register: molecule_again
      changed_when: false
      failed_when: molecule_again.rc != 0 or molecule_again.stdout is search('changed=[1-9]')
      delegate_to: localhost
      become: false
      run_once: true

    - name: Check that another password is refused
      ansible.builtin.command:
        argv: "{{ molecule_run + ['-e', 'elastickv_backup_password=mistyped', molecule_backup] }}"
      register: molecule_refused
      changed_when: false
      failed_when: molecule_refused.rc == 0 or 'does not open the repository' not in molecule_refused.stdout ~ molecule_refused.stderr
      delegate_to: localhost
      become: false
      run_once: true

    - name: Check that every machine still opens the repository
      ansible.builtin.command:
        argv: "{{ _elastickv_with_restic + ['/usr/bin/env', 'restic', 'cat', 'config', '--no-lock'] }}"
      changed_when: false

    - name: Change the password, and change it back
      vars:
        molecule_password: "it's \"new\" \\n $HOME %h ä`"
      ansible.builtin.include_tasks: tasks/backup_password.yml
      loop:
        - {elastickv_backup_password: "{{ molecule_password }}", elastickv_backup_previous_password: "{{ elastickv_backup_password }}"}
        - {elastickv_backup_password: "{{ elastickv_backup_password }}", elastickv_backup_previous_password: "{{ molecule_password }}"}
      loop_control: {loop_var: molecule_passwords}

    - name: Make a backup while clients use the cluster
      ansible.builtin.include_tasks: ../shared/tasks/change.yml
      vars:
        molecule_drill: backup-under-load
        molecule_change: a backup with restic
        molecule_arguments: ["{{ molecule_project }}/molecule/backups/back_up.yml"]

    - name: Find the files of the repository
      ansible.builtin.find:
        paths: "{{ molecule_build }}/shared/restic/data"
        recurse: true
      register: molecule_packs
      delegate_to: localhost
      become: false
      run_once: true

    - name: Choose the one with the data of the second backup
      ansible.builtin.set_fact:
        molecule_pack: "{{ ((molecule_packs.files | sort(attribute='size'))[-2:] | sort(attribute='mtime') | last).path }}"
      run_once: true

    - name: Damage it
      ansible.builtin.command:
        argv: "{{ item }}"
      loop:
        - [cp, --preserve, "{{ molecule_pack }}", "{{ molecule_build }}/pack"]
        - [chmod, u+w, "{{ molecule_pack }}"]
        - [dd, if=/dev/zero, "of={{ molecule_pack }}", bs=100, seek=10, count=1, conv=notrunc]
      changed_when: true
      delegate_to: localhost
      become: false
      run_once: true

    - name: Check that the verification fails
      ansible.builtin.command:
        argv: [systemctl, start, elastickv-backup-verify]
      register: molecule_verification
      changed_when: true
      failed_when: molecule_verification.rc == 0
      run_once: true

    - name: Repair the file
      ansible.builtin.command:
        argv: [cp, --preserve, "{{ molecule_build }}/pack", "{{ molecule_pack }}"]
      changed_when: true
      delegate_to: localhost
      become: false
      run_once: true

    - name: Check that the verification succeeds now
      ansible.builtin.command:
        argv: [systemctl, start, elastickv-backup-verify]
      changed_when: true
      run_once: true

    - name: Write the result
      ansible.builtin.include_tasks: ../shared/tasks/record_result.yml
      vars:
        molecule_case: no-use-of-a-damaged-backup
        molecule_attempt: a file of the repository is damaged before the verification

    - name: Make a backup every minute
      ansible.builtin.command:
        argv: "{{ molecule_run + ['-e', {'elastickv_backup_calendar': '*-*-* *:*:00'} | to_json, molecule_backup] }}"
      changed_when: true
      delegate_to: localhost
      become: false
      run_once: true

    # If it died while it removes old backups, its lock would delay the next backup by 30 minutes.
    - name: Let the first machine begin no further backup
      ansible.builtin.systemd_service:
        name: elastickv-backup-create.timer
        state: stopped
      delegate_to: n1
      run_once: true

    - name: Wait until it has finished the present one
      ansible.builtin.systemd_service:
        name: elastickv-backup-create.service
      register: molecule_service
      until: molecule_service.status.ActiveState != 'activating'
      retries: 60
      delay: 2
      delegate_to: n1
      run_once: true

    - name: Cut the power of the first machine, which makes the backups
      ansible.builtin.command:
        argv: [docker, kill, "{{ molecule_prefix }}-n1"]
      changed_when: true
      delegate_to: localhost
      become: false
      run_once: true

    - name: Wait until the next machine makes them
      ansible.builtin.command:
        argv: [journalctl, --unit, elastickv-backup-create, --output, cat]
      register: molecule_journal
      until: "'made the backup' in molecule_journal.stdout | replace('another machine has made the backup', '')"
      retries: 40
      delay: 5
      changed_when: false
      delegate_to: n2
      run_once: true

    - name: Start the machine again
      ansible.builtin.command:
        argv: [docker, start, "{{ molecule_prefix }}-n1"]
      changed_when: true
      delegate_to: localhost
      become: false
      run_once: true

    - name: Wait until the machine is ready
      ansible.builtin.include_tasks: ../shared/tasks/ready.yml

    - name: Make a backup every night again
      ansible.builtin.command:
        argv: "{{ molecule_run + [molecule_backup] }}"
      changed_when: true
      delegate_to: localhost
      become: false
      run_once: true

    - name: Check the data and write the result
      ansible.builtin.include_tasks: tasks/record.yml
      vars:
        molecule_drill: next-machine-makes-the-backup
        molecule_attempt: the machine that makes the backups dies
