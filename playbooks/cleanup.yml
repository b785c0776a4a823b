---
# Removes the containers. The data is kept, and site.yml starts the cluster again. To remove the data, too:
#   -e elastickv_cleanup_data=true -e elastickv_cleanup_cluster_id=<the cluster's ID, which status.yml shows>
- name: Start the proof
  ansible.builtin.import_playbook: proof_start.yml
  vars: {elastickv_proof_title: Removal of nodes}

- name: Remove the cluster
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  roles:
    - role: elastickv.cluster.elastickv_cleanup

- name: Finish the proof
  ansible.builtin.import_playbook: proof_finish.yml
