---
- name: Replace a lost disk with a run that is interrupted
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  vars:
    molecule_replace: [-e, elastickv_replace=n3, "{{ molecule_playbooks }}/scale.yml"]
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Let another node lead
      ansible.builtin.command:
        argv: [docker, exec, "{{ elastickv_container_name }}", /app, leader, --from, n3]
      changed_when: true
      run_once: true

    - name: Lose the disk
      ansible.builtin.include_tasks: tasks/lose_disk.yml
      when: inventory_hostname == 'n3'

    # With this rate, the snapshot takes longer than a playbook waits without progress.
    - name: Slow down the network
      ansible.builtin.command:
        argv: [tc, qdisc, replace, dev, eth0, root, tbf, rate, 120mbit, burst, 256kb, latency, 20ms]
      changed_when: true

    - name: Run scale.yml, and kill it when it shows the progress of the snapshot
      ansible.builtin.command:
        argv: >-
          {{ [ansible_playbook_python, playbook_dir ~ '/interrupt.py', '(?m)snapshot (for n3|from n[12]), .* of .*/s, .* left$']
          + molecule_run + molecule_replace }}
      changed_when: true
      delegate_to: localhost
      become: false
      run_once: true

    - name: Look at the new node
      community.docker.docker_container_info:
        name: "{{ elastickv_container_name }}"
      register: molecule_before

    - name: Run scale.yml again
      ansible.builtin.include_tasks: ../shared/tasks/change.yml
      vars:
        molecule_drill: lost-disk
        molecule_change: n3 loses its disk; scale.yml is killed during the snapshot, and run again
        molecule_arguments: "{{ molecule_replace }}"

    - name: Check that the second run has not begun the replacement again
      community.docker.docker_container_info:
        name: "{{ elastickv_container_name }}"
      register: molecule_after
      failed_when: molecule_after.container.State.StartedAt != molecule_before.container.State.StartedAt

    - name: Restore the speed of the network
      ansible.builtin.command:
        argv: [tc, qdisc, delete, dev, eth0, root]
      changed_when: true
