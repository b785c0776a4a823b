---
# Removes the containers and the endpoints. The data is kept, and site.yml starts the cluster again. To remove the data, too:
#   -e elastickv_cleanup_data=true -e elastickv_cleanup_cluster_id=<the cluster's ID, which status.yml shows>
- name: Start the proof
  ansible.builtin.import_playbook: proof_start.yml
  vars: {elastickv_proof_title: Removal of nodes}

- name: Remove the cluster
  hosts: elastickv
  gather_facts: false
  strategy: ansible.builtin.linear
  any_errors_fatal: true
  timeout: 0
  vars:
    _elastickv_exclusive: true
  roles:
    - role: elastickv.cluster.elastickv_cleanup

- name: Finish the proof
  ansible.builtin.import_playbook: proof_finish.yml

- name: Remove the endpoints
  hosts: "{{ 'elastickv_endpoint' if groups['elastickv_endpoint'] | default([]) else 'elastickv:!all' }}"
  become: true
  gather_facts: false
  strategy: ansible.builtin.linear
  any_errors_fatal: false
  timeout: 0
  tasks:
    - name: Remove the endpoint
      ansible.builtin.import_role:
        name: elastickv.cluster.elastickv_endpoint
        tasks_from: remove

# With --limit, the rest of the cluster remains, and must still be monitored.
- name: End the monitoring of a cluster whose data is removed
  hosts: "{{ 'elastickv_monitoring' if groups['elastickv_monitoring'] | default([]) else 'elastickv:!all' }}"
  become: true
  gather_facts: false
  strategy: ansible.builtin.linear
  any_errors_fatal: false
  timeout: 0
  tasks:
    - name: Remove the targets of Prometheus
      ansible.builtin.import_role:
        name: elastickv.cluster.elastickv_monitoring
        tasks_from: remove
      when: hostvars[groups['elastickv'] | first].elastickv_cleanup_data | default(false) | bool and ansible_limit is not defined
