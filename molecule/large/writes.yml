---
- name: Check that no acknowledged write of the day is lost
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: End the client
      delegate_to: localhost
      become: false
      run_once: true
      block:
        - name: Tell the client to end
          ansible.builtin.copy:
            content: ""
            dest: "{{ molecule_build }}/stop"
            mode: "0644"

        - name: Wait for the list of its writes
          ansible.builtin.wait_for:
            path: "{{ molecule_build }}/versions.json"
            timeout: 60

    - name: Read every value
      ansible.builtin.include_tasks: tasks/client.yml
      vars: {molecule_action: check}

    - name: Write values that must exist at the end
      ansible.builtin.include_tasks: ../shared/tasks/write_values.yml
      vars: {molecule_drill: all-writes}

    - name: Write the result
      ansible.builtin.include_tasks: ../shared/tasks/record_result.yml
      vars:
        molecule_case: all-writes
        molecule_attempt: a client has overwritten values during all steps
        molecule_verdict: "{{ molecule_client.stdout }}"
