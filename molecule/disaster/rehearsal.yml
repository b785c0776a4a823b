---
- name: Forget to name the spare machines
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Rehearse on the live cluster
      ansible.builtin.include_tasks: tasks/run.yml
      vars:
        molecule_arguments: [recover, -e, elastickv_restore_rehearsal=true]
        molecule_expected: [A rehearsal needs spare machines, Nothing was changed]
        molecule_fails: true

    - name: Write the result
      ansible.builtin.include_tasks: ../shared/tasks/record_result.yml
      vars:
        molecule_case: no-rehearsal-on-the-live-cluster
        molecule_attempt: recover.yml with the inventory of the live cluster

# With these keys, every attempt to change the repository or the archive would fail.
- name: Rehearse in a directory of its own, with keys that can only read
  hosts: localhost
  gather_facts: false
  vars:
    molecule_controller: "{{ molecule_build }}/rehearsal"
    molecule_machines: [spare]
    molecule_variables:
      molecule_controller: "{{ molecule_build }}/rehearsal"
      molecule_storage_keys: "{{ molecule_keys_of_the_reader }}"
  tasks:
    - name: Write the inventory
      ansible.builtin.include_tasks: tasks/controller.yml

    - name: Rehearse
      ansible.builtin.include_tasks: tasks/run.yml
      vars:
        molecule_arguments: [recover, -e, elastickv_restore_rehearsal=true]
        molecule_expected: ["from the archive, as it was at", This took, This was a rehearsal]

    - name: Store how long it has taken
      ansible.builtin.set_fact:
        molecule_took: "{{ molecule_playbook_run.stdout | regex_search('took \\d+ min \\d+ s') }}"

    - name: Check that the copy cannot be given the backups of the live cluster
      ansible.builtin.include_tasks: tasks/run.yml
      vars:
        molecule_arguments: [backup]
        molecule_expected: [rehearsal]
        molecule_fails: true

    - name: Check that the spare machine has no archiver and no timer
      ansible.builtin.command:
        argv: "{{ ['docker', 'exec', molecule_prefix ~ '-spare'] + item }}"
      loop: [[docker, ps, --all, --quiet, --filter, name=archive], [find, /etc/systemd/system, -name, "elastickv-backup-*"]]
      register: molecule_found
      changed_when: false
      failed_when: molecule_found.rc != 0 or molecule_found.stdout | length > 0

    - name: Issue a certificate for the clients
      ansible.builtin.include_tasks: tasks/certificate.yml

    - name: Check the values of every type in the copy
      ansible.builtin.command:
        argv: "{{ molecule_data + ['check', hostvars['spare'].ansible_host, molecule_build ~ '/data.json'] }}"
        chdir: "{{ molecule_project }}"
      environment: "{{ molecule_environment }}"
      changed_when: false

    - name: Switch the spare machine off
      ansible.builtin.command:
        argv: [docker, kill, "{{ molecule_prefix }}-spare"]
      changed_when: true

- name: Check the live cluster
  hosts: localhost
  gather_facts: false
  tasks:
    - name: Check the data and write the result
      ansible.builtin.include_tasks: tasks/record.yml
      vars:
        molecule_drill: rehearsal
        molecule_attempt: recover.yml on a spare machine, which {{ molecule_took }}
        molecule_witness: old-1
