---
# Nobody runs backup.yml here. The archive continues by itself, or its alert fires and clears.
- name: Turn on TLS, and stop the archive
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Turn on TLS in the inventory
      ansible.builtin.copy:
        content: ""
        dest: "{{ molecule_build }}/tls-on"
        mode: "0644"
      delegate_to: localhost
      become: false
      run_once: true

    - name: Follow docs/tls.md
      ansible.builtin.command:
        argv: "{{ molecule_run + item }}"
      loop:
        - [-e, elastickv_tls_required=false, --skip-tags, verify, "{{ molecule_project }}/site.yml"]
        - ["{{ molecule_project }}/site.yml", "{{ molecule_project }}/playbooks/monitoring.yml"]
      changed_when: true
      delegate_to: localhost
      become: false
      run_once: true

    - name: Check the data and the archive, and write the result
      ansible.builtin.include_tasks: tasks/record.yml
      vars:
        molecule_drill: archive-continues-with-tls
        molecule_attempt: TLS is turned on with site.yml

    - name: Stop the archive on all machines
      ansible.builtin.command:
        argv: [docker, stop, "{{ elastickv_container_name }}-archive"]
      changed_when: true

    - name: Wait until the alert fires
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_drill
        tasks_from: alert
      vars:
        elastickv_drill_alert: ElastickvArchiveIsBehind
        _elastickv_drill_alert_expected: true

    - name: Check that doctor says it, too
      ansible.builtin.command:
        argv: [docker, exec, "{{ elastickv_container_name }}", /app, doctor]
      register: molecule_doctor
      changed_when: false
      failed_when: "'the archive cannot restore the last' not in molecule_doctor.stdout"
      run_once: true

    - name: Start the archive again
      ansible.builtin.command:
        argv: [docker, start, "{{ elastickv_container_name }}-archive"]
      changed_when: true

    - name: Wait until the alert clears
      ansible.builtin.include_role:
        name: elastickv.cluster.elastickv_drill
        tasks_from: alert
      vars:
        elastickv_drill_alert: ElastickvArchiveIsBehind
        _elastickv_drill_alert_expected: false

    - name: Check that the archive has no gap
      ansible.builtin.command:
        argv: [docker, exec, "{{ elastickv_container_name }}-archive", /app, restore, /archive, --list, --json]
      register: molecule_ranges
      changed_when: false
      failed_when: (molecule_ranges.stdout | from_json).ranges | length != 1
      run_once: true

    - name: Check the data and the archive, and write the result
      ansible.builtin.include_tasks: tasks/record.yml
      vars:
        molecule_drill: stopped-archive-raises-its-alert
        molecule_attempt: the archive is stopped on all machines, and started again
