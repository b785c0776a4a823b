---
# Runs before the first deployment. site.yml must report all problems of the hosts together, and check mode must show the
# planned changes without making them.
- name: Check that site.yml reports the problems of the hosts
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  vars:
    molecule_invalid_hosts:
      n2: {elastickv_address: "{{ molecule_net }}.99"}
      n3: {ansible_python_interpreter: /usr/local/bin/python-wrong-clock}
      n5:
        elastickv_preflight_disk_bytes: 1152921504606846976
        elastickv_preflight_memory_bytes: 1152921504606846976
        elastickv_preflight_fsync_ms: 0
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Write an inventory with invalid settings
      ansible.builtin.copy:
        content: "{{ {'elastickv': {'hosts': molecule_invalid_hosts}} | to_nice_yaml }}"
        dest: "{{ molecule_build }}/invalid_hosts.yml"
        mode: "0644"
      delegate_to: localhost
      become: false
      run_once: true

    - name: Start another program that listens on port 6379
      ansible.builtin.command:
        argv: [systemd-run, --unit, molecule-other-program, python3, -m, http.server, --bind, "0.0.0.0", "6379"]
      changed_when: true
      when: inventory_hostname == 'n1'

    - name: Create a Python interpreter whose clock is an hour fast
      ansible.builtin.copy:
        content: |
          #!/bin/sh
          export LD_PRELOAD=/usr/lib/x86_64-linux-gnu/faketime/libfaketime.so.1 FAKETIME=+1h
          exec /usr/bin/python3 "$@"
        dest: /usr/local/bin/python-wrong-clock
        mode: "0755"
      when: inventory_hostname == 'n3'

    - name: Create data directories
      ansible.builtin.file:
        path: "{{ elastickv_data_path }}"
        state: directory
        mode: "0755"
      when: inventory_hostname in ['n3', 'n4', 'n5']

    - name: Write the data of another node and of another cluster
      ansible.builtin.copy:
        content: "{{ item.what | to_json }}"
        dest: "{{ elastickv_data_path }}/identity.json"
        mode: "0644"
      loop:
        - {host: n4, what: {node_id: n9, instance: i, cluster_id: dddddddddddddddddddddddddddddddd}}
        - {host: n5, what: {node_id: n5, instance: i, cluster_id: eeeeeeeeeeeeeeeeeeeeeeeeeeeeeeee}}
      loop_control:
        label: "{{ item.host }}"
      when: inventory_hostname == item.host

    - name: Write a file that does not belong to Elastickv
      ansible.builtin.copy:
        content: ""
        dest: "{{ elastickv_data_path }}/holiday.jpg"
        mode: "0644"
      when: inventory_hostname == 'n3'

    - name: Check that site.yml reports all problems together
      ansible.builtin.include_tasks: ../shared/tasks/expect_refusal.yml
      vars:
        molecule_case: no-deployment-to-invalid-hosts
        molecule_arguments: [-i, "{{ molecule_build }}/invalid_hosts.yml", "{{ molecule_project }}/site.yml"]
        molecule_expected_messages:
          - Nothing was changed. Verdict CONFLICT
          - "n1: {{ molecule_net }}.11:6379 is in use by another program (/usr/bin/python3 -m http.server"
          - "n2: the host does not have the address {{ molecule_net }}.99"
          - "n1, n3, n4, n5: cannot reach n2"
          - "n3: its clock differs by 3"
          - "n3: /var/lib/elastickv is not a data directory of Elastickv (it contains holiday.jpg"
          - "n4: its data belongs to node n9"
          - "the hosts have data of more than one cluster: dddddddddddddddddddddddddddddddd at n4 (data); eeeeeeeeeeeeeeeeeeeeeeeeeeeeeeee at n5"
          - "MiB are free for /var/lib/elastickv"
          - "n5: a synchronous write"
          - "MiB of memory"

    - name: Remove the data directories
      ansible.builtin.file:
        path: "{{ elastickv_data_path }}"
        state: absent

    - name: Stop the other program that listens on port 6379
      ansible.builtin.command:
        argv: [systemctl, stop, molecule-other-program]
      changed_when: true
      when: inventory_hostname == 'n1'

    - name: Suspend the machine of n5
      ansible.builtin.command:
        argv: [docker, pause, "{{ molecule_prefix }}-n5"]
      changed_when: true
      delegate_to: localhost
      become: false
      run_once: true

    - name: Check that site.yml does not create a cluster while n5 cannot be reached
      ansible.builtin.include_tasks: ../shared/tasks/expect_refusal.yml
      vars:
        molecule_case: no-deployment-without-a-host
        molecule_arguments: [-e, ansible_ssh_retries=0, "{{ molecule_project }}/site.yml"]
        molecule_expected_messages:
          - Nothing was changed. Verdict FRESH
          - "n5: cannot be reached"

    - name: Resume the machine of n5
      ansible.builtin.command:
        argv: [docker, unpause, "{{ molecule_prefix }}-n5"]
      changed_when: true
      delegate_to: localhost
      become: false
      run_once: true

    - name: Check that check mode shows the planned changes
      ansible.builtin.command:
        argv: "{{ molecule_run + ['--check', '--diff', molecule_project ~ '/site.yml'] }}"
      register: molecule_check
      changed_when: false
      failed_when: molecule_check.rc != 0 or 'changed=0' in molecule_check.stdout
      delegate_to: localhost
      become: false
      run_once: true

    - name: Check whether files of a deployment exist
      ansible.builtin.stat:
        path: "{{ item }}"
      loop: [/etc/elastickv, /var/lib/elastickv, /var/run/docker.sock, /etc/docker/daemon.json]
      register: molecule_deployment_files

    - name: Check that nothing was deployed
      ansible.builtin.assert:
        that: molecule_deployment_files.results | map(attribute='stat.exists') | select | length == 0
        quiet: true
