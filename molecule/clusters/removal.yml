---
- name: Remove the second cluster
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Get the ID of the cluster jobs
      ansible.builtin.include_tasks: tasks/jobs_id.yml

    - name: Remove the cluster jobs with its data
      ansible.builtin.include_tasks: tasks/beside.yml
      vars:
        molecule_drill: second-cluster-removed
        molecule_change: cluster jobs removed
        molecule_jobs_arguments:
          [-e, "elastickv_cleanup_data=true elastickv_cleanup_cluster_id={{ molecule_jobs_id }}", "{{ molecule_playbooks }}/cleanup.yml"]

    - name: Check that no container, firewall table, unit or file of the cluster jobs is left
      ansible.builtin.command:
        argv: "{{ item }}"
      loop:
        - [docker, ps, --all]
        - [nft, list, tables]
        - [find, /etc/systemd, /usr/local/sbin, /etc/elastickv-jobs, /var/lib/elastickv-jobs, -mindepth, "1"]
        - [find, /etc, -maxdepth, "1", -name, "*-endpoint"]
      register: molecule_left
      changed_when: false
      failed_when: molecule_left.rc != 0 or 'jobs' in molecule_left.stdout

    - name: Check that Prometheus still monitors the first cluster, and only that one
      ansible.builtin.include_tasks: tasks/targets.yml
      vars:
        molecule_monitored: [elastickv, elastickv, elastickv]

- name: Check that the first cluster and its endpoint still work
  ansible.builtin.import_playbook: ../../playbooks/verify.yml
