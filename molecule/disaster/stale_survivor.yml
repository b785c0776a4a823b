---
- name: Lose the two machines that have the newest data
  hosts: localhost
  gather_facts: false
  vars:
    molecule_witness: old-1
    molecule_docker: [docker, exec, "{{ molecule_prefix }}-old-1", docker]
  tasks:
    - name: Stop the node and the archiver of the survivor
      ansible.builtin.command:
        argv: "{{ molecule_docker + ['stop', 'elastickv', 'elastickv-archive'] }}"
      changed_when: true

    - name: Wait until another machine archives
      ansible.builtin.include_tasks: tasks/archived.yml
      vars:
        molecule_witness: old-2

    - name: Cut the power of the others
      ansible.builtin.include_tasks: tasks/lose.yml
      vars:
        molecule_written_to: old-2
        molecule_lost: [old-2, old-3]
        molecule_end: [kill]

    - name: Start the survivor again
      ansible.builtin.command:
        argv: "{{ molecule_docker + ['start', 'elastickv', 'elastickv-archive'] }}"
      changed_when: true

    - name: Recover the cluster
      ansible.builtin.include_tasks: tasks/recover.yml
      vars:
        molecule_options: [--limit, old-1]
        molecule_source: the archive

    - name: Check the data and write the result
      ansible.builtin.include_tasks: tasks/record.yml
      vars:
        molecule_drill: archive-newer-than-the-survivor
        molecule_attempt: two of three machines are lost, and the third is behind; recover.yml
        molecule_seconds: 5

    - name: Let the lost machines return
      ansible.builtin.command:
        argv: [docker, start, "{{ molecule_prefix }}-old-2", "{{ molecule_prefix }}-old-3"]
      changed_when: true

    - name: Wait until they continue the former cluster
      ansible.builtin.command:
        argv: "{{ molecule_redis_cli + ['-h', hostvars['old-2'].ansible_host, 'SET', 'kept:only in the former cluster', '1'] }}"
      environment: "{{ molecule_environment }}"
      register: molecule_reply
      until: molecule_reply.stdout == 'OK'
      retries: 60
      delay: 2
      changed_when: true

    - name: Check that they make no backup
      ansible.builtin.command:
        argv: [docker, exec, "{{ molecule_prefix }}-old-2", systemctl, start, elastickv-backup-create]
      register: molecule_backup
      changed_when: false
      failed_when: molecule_backup.rc == 0

    - name: Wait until doctor notices them
      ansible.builtin.command:
        argv: "{{ molecule_docker + ['exec', 'elastickv', '/app', 'doctor'] }}"
      register: molecule_doctor
      until: "'elastickv_replace=' in molecule_doctor.stdout"
      retries: 15
      delay: 2
      changed_when: false
      failed_when: "'elastickv_replace=' not in molecule_doctor.stdout"

    - name: Check that site.yml names them, too
      ansible.builtin.include_tasks: tasks/run.yml
      vars:
        molecule_arguments: [site]
        molecule_expected: [belongs to a former cluster, "elastickv.cluster.scale -e elastickv_replace=old-2,old-3"]
        molecule_fails: true

    - name: Take them back
      ansible.builtin.include_tasks: tasks/run.yml
      vars:
        molecule_arguments: [scale, -e, "elastickv_replace=old-2,old-3"]

    - name: Check the data and write the result
      ansible.builtin.include_tasks: tasks/record.yml
      vars:
        molecule_drill: former-machines-taken-back
        molecule_attempt: the lost machines return, and continue the former cluster; scale.yml
        molecule_witness: old-2
