---
# Runs the playbooks with requests that they must refuse, and checks that the running cluster has not changed.
- name: Check that the playbooks refuse dangerous requests
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  vars:
    molecule_playbooks: "{{ molecule_project }}/playbooks"
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Check that stop.yml does not stop a majority of the nodes
      ansible.builtin.include_tasks: ../shared/tasks/expect_refusal.yml
      vars:
        molecule_case: no-stop-of-the-quorum
        molecule_arguments: [--limit, "n1,n2,n3", "{{ molecule_playbooks }}/stop.yml"]
        molecule_expected_messages: [Nothing was stopped. Without n1, n2, n3 only 2 of 5 voters would answer, and 3 are needed]

    - name: Check that cleanup.yml does not remove the data of another cluster
      ansible.builtin.include_tasks: ../shared/tasks/expect_refusal.yml
      vars:
        molecule_case: no-cleanup-of-another-cluster
        molecule_arguments:
          - -e
          - elastickv_cleanup_data=true
          - -e
          - elastickv_cleanup_cluster_id=00000000000000000000000000000000
          - "{{ molecule_playbooks }}/cleanup.yml"
        molecule_expected_messages: ["n1: nothing was removed", "n5: nothing was removed"]

    - name: Give one machine a different image with the same name
      ansible.builtin.command:
        argv: >-
          {{ ['docker', 'commit', elastickv_container_name, 'differs:1'] if inventory_hostname == 'n5'
          else ['docker', 'tag', elastickv_image, 'differs:1'] }}
      changed_when: true

    - name: Check that site.yml refuses different images
      ansible.builtin.include_tasks: ../shared/tasks/expect_refusal.yml
      vars:
        molecule_case: no-images-that-differ
        molecule_arguments:
          - -e
          - elastickv_image=differs:1
          - -e
          - elastickv_image_source=present
          - "{{ molecule_project }}/site.yml"
        molecule_expected_messages: [Nothing was changed, "The machines do not have the same differs:1.", "n1, n2, n3, n4: sha256:", "n5: sha256:"]

    - name: Remove the images
      ansible.builtin.command:
        argv: [docker, rmi, differs:1]
      changed_when: true

    - name: Check that rejoin.yml does not replace a node that has its data
      ansible.builtin.include_tasks: ../shared/tasks/expect_refusal.yml
      vars:
        molecule_case: no-rejoin-of-a-member
        molecule_arguments: [-e, elastickv_rejoin_host=n5, "{{ molecule_playbooks }}/rejoin.yml"]
        molecule_expected_messages: ["n5: still has its data, so it is not replaced"]

    - name: Stop the node n5
      community.docker.docker_container:
        name: "{{ elastickv_container_name }}"
        state: stopped
        comparisons: {"*": ignore}
      when: inventory_hostname == 'n5'

    - name: Check that drill.yml refuses a cluster that is not healthy
      ansible.builtin.include_tasks: ../shared/tasks/expect_refusal.yml
      vars:
        molecule_case: no-drill-on-an-unhealthy-cluster
        molecule_arguments: [-e, elastickv_gate_seconds=3, "{{ molecule_playbooks }}/drill.yml"]
        molecule_expected_messages: [The cluster is not healthy after, "n5 at {{ molecule_net }}.15:50051 does not answer"]

    - name: Check that verify.yml fails while a node is stopped
      ansible.builtin.include_tasks: ../shared/tasks/expect_refusal.yml
      vars:
        molecule_case: no-verify-of-an-unhealthy-cluster
        molecule_arguments:
          - -e
          - elastickv_gate_seconds=3
          - "{{ molecule_playbooks }}/verify.yml"
        molecule_expected_messages: [The cluster is not healthy after]

    - name: Start the node n5 with start.yml
      ansible.builtin.command:
        argv: "{{ molecule_run + ['--limit', 'n5', molecule_playbooks ~ '/start.yml'] }}"
      changed_when: true
      delegate_to: localhost
      become: false
      run_once: true

    - name: Get the state of the cluster
      ansible.builtin.include_tasks: ../shared/tasks/state.yml

    - name: Check that no other node was restarted and no container was replaced
      vars:
        molecule_saved_state: "{{ lookup('ansible.builtin.file', molecule_build ~ '/state.json') | from_json }}"
      ansible.builtin.assert:
        that:
          - molecule_state.containers == molecule_saved_state.containers
          - molecule_state.cluster == molecule_saved_state.cluster
          - item == 'n5' or molecule_state.started[item] == molecule_saved_state.started[item]
        fail_msg: "before: {{ molecule_saved_state }}, now: {{ molecule_state }}"
        quiet: true
      loop: "{{ groups['elastickv'] }}"
      run_once: true
