---
# Creates a search index over the hashes that the release before has written, while clients use the cluster.
- name: Start the clients
  ansible.builtin.import_playbook: ../../playbooks/proof_start.yml
  vars: {elastickv_proof_title: A new search index}

- name: Create the index
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  roles:
    - role: elastickv.cluster.elastickv
  tasks:
    - name: Create the index, and wait until it is filled
      ansible.builtin.command:
        argv: "{{ molecule_catalogue + ['index', hostvars[molecule_witness].ansible_host] }}"
        chdir: "{{ molecule_project }}"
      environment: "{{ molecule_environment }}"
      changed_when: true
      delegate_to: localhost
      become: false
      run_once: true

- name: Search while the clients still run
  ansible.builtin.import_playbook: search.yml

- name: Stop the clients
  ansible.builtin.import_playbook: ../../playbooks/proof_finish.yml
