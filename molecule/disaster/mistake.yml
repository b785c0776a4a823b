---
- name: Undo the mistake of one application
  hosts: localhost
  gather_facts: false
  vars:
    molecule_witness: old-1
    molecule_client: "{{ molecule_redis_cli + ['-h', hostvars['old-1'].ansible_host, '-n', '3'] }}"
  environment: "{{ molecule_environment }}"
  tasks:
    - name: Flush a database, and go on writing to it
      ansible.builtin.command:
        argv: "{{ molecule_client + item }}"
      loop: [[MSET, flushed, old, rewritten, old], [FLUSHDB], [SET, rewritten, new]]
      register: molecule_reply
      changed_when: true
      failed_when: molecule_reply.stdout != 'OK'

    - name: Wait until the archive has this
      ansible.builtin.include_tasks: tasks/archived.yml

    - name: Ask doctor
      ansible.builtin.command:
        argv: [docker, exec, "{{ molecule_prefix }}-old-1", docker, exec, elastickv, /app, doctor]
      register: molecule_doctor
      changed_when: false
      failed_when: "'elastickv.cluster.undo' not in molecule_doctor.stdout"

    - name: Run the command that it offers
      ansible.builtin.include_tasks: tasks/run.yml
      vars:
        molecule_arguments: "{{ molecule_doctor.stdout | regex_search('(?<=elastickv.cluster.)undo .*') | split }}"

    - name: Check that the flushed key is back, and that the later write has stayed
      ansible.builtin.command:
        argv: "{{ molecule_client + ['MGET', 'flushed', 'rewritten'] }}"
      register: molecule_reply
      changed_when: false
      failed_when: molecule_reply.stdout_lines != ['old', 'new']

    - name: Check that doctor no longer offers it
      ansible.builtin.command:
        argv: [docker, exec, "{{ molecule_prefix }}-old-2", docker, exec, elastickv, /app, doctor]
      register: molecule_doctor
      changed_when: false
      failed_when: molecule_doctor.rc != 0 or 'elastickv.cluster.undo' in molecule_doctor.stdout

    - name: Give the backups another access key
      ansible.builtin.include_tasks: tasks/run.yml
      vars:
        molecule_arguments: [rotate, -e, "{{ {'molecule_storage_keys': molecule_keys_of_the_owner} | to_json }}"]
        molecule_expected: [The backups and the archive use the password and the access keys]

    - name: Check that restic and the archiver have it
      ansible.builtin.command:
        argv: [docker, exec, "{{ molecule_prefix }}-old-2", grep, --quiet, only-for-molecule-owns, "/etc/elastickv/{{ item }}"]
      loop: [backup.env, archive/credentials]
      changed_when: false

    - name: Check the data and write the result
      ansible.builtin.include_tasks: tasks/record.yml
      vars:
        molecule_drill: flushed-database-brought-back
        molecule_attempt: FLUSHDB; the command that doctor offers
