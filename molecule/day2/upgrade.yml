---
# The cluster runs the release before this one. Upgrades two of five nodes, goes back, tries a release that does not start,
# upgrades all nodes, and finalizes the upgrade. Meanwhile, clients search the indexes of the release before. Then adds an index.
- name: Upgrade the cluster
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  vars:
    molecule_site: "{{ molecule_project }}/site.yml"
    molecule_app: [docker, exec, "{{ elastickv_container_name }}", /app]
    molecule_searchers: >-
      {{ ['env', '--chdir', molecule_project] + molecule_environment.items() | map('join', '=') | list + molecule_catalogue
      + ['during', groups['elastickv'] | map('extract', hostvars, 'ansible_host') | join(','), 'env']
      + molecule_environment | map('regex_replace', '^', '--unset=') | list }}
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Write values of every type
      ansible.builtin.include_tasks: ../shared/tasks/write_data.yml

    - name: Write and index documents with the release before
      ansible.builtin.command:
        argv: "{{ molecule_catalogue + ['write', hostvars[molecule_witness].ansible_host] }}"
        chdir: "{{ molecule_project }}"
      environment: "{{ molecule_environment }}"
      changed_when: true
      delegate_to: localhost
      become: false
      run_once: true

    - name: Upgrade two nodes
      ansible.builtin.include_tasks: ../shared/tasks/change.yml
      vars:
        molecule_drill: upgrade-of-two-nodes
        molecule_change: n4 and n5 upgraded
        molecule_arguments: [--limit, "n4,n5", -e, elastickv_image=molecule-elastickv:built, "{{ molecule_site }}"]

    - name: Check that the upgrade cannot be finalized yet
      ansible.builtin.command:
        argv: "{{ molecule_app + ['finalize'] }}"
      register: molecule_refused
      changed_when: false
      failed_when: molecule_refused.rc == 0 or 'does not know it' not in molecule_refused.stdout ~ molecule_refused.stderr
      delegate_to: "{{ molecule_witness }}"
      run_once: true

    - name: Go back to the release before
      ansible.builtin.include_tasks: ../shared/tasks/change.yml
      vars:
        molecule_drill: way-back
        molecule_change: all nodes with the release before
        molecule_arguments: ["{{ molecule_site }}"]

    - name: Try a release that does not start
      ansible.builtin.include_tasks: ../shared/tasks/change.yml
      vars:
        molecule_drill: release-that-does-not-start
        molecule_change: site.yml stops at the first node
        molecule_arguments: [-e, elastickv_image=molecule-elastickv:broken, -e, elastickv_gate_seconds=15, "{{ molecule_site }}"]
        molecule_failure: ["has failed, or the node is not healthy after it; not changed: ", this release does not start, To go back]
        molecule_absent: "{{ molecule_down }}"

    - name: Choose the new release in the inventory
      ansible.builtin.copy:
        content: ""
        dest: "{{ molecule_build }}/upgraded"
        mode: "0644"
      delegate_to: localhost
      become: false
      run_once: true

    - name: Upgrade all nodes
      ansible.builtin.include_tasks: ../shared/tasks/change.yml
      vars:
        molecule_drill: upgrade
        molecule_change: all nodes upgraded
        molecule_arguments: ["{{ molecule_site }}"]

    - name: Finalize the upgrade
      ansible.builtin.command:
        argv: "{{ molecule_app + ['finalize'] }}"
      register: molecule_finalized
      changed_when: true
      failed_when: "'the format version has changed from' not in molecule_finalized.stdout"
      delegate_to: "{{ molecule_witness }}"
      run_once: true

    - name: Index the hashes
      ansible.builtin.include_tasks: ../shared/tasks/change.yml
      vars:
        molecule_drill: index-of-old-hashes
        molecule_change: hashes of the release before indexed
        molecule_arguments: ["{{ molecule_project }}/molecule/day2/index.yml"]
