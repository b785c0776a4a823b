---
# All that a machine needs before its node starts. Every playbook that creates nodes uses this list.
- name: Install Docker
  ansible.builtin.import_role:
    name: elastickv.cluster.elastickv_docker_engine
  tags: [docker, containers]

- name: Deliver the image
  ansible.builtin.import_role:
    name: elastickv.cluster.elastickv_image
  tags: [image, node, containers]

- name: Create the directories
  ansible.builtin.import_role:
    name: elastickv.cluster.elastickv_data_directory
  tags: [node, containers]

- name: Encrypt the empty directories
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_encryption
    apply: {tags: [node, containers]}
  when: _elastickv_encrypted
  tags: [node, containers]

- name: Set up the firewall
  ansible.builtin.import_role:
    name: elastickv.cluster.elastickv_firewall
  tags: [firewall, containers]

- name: Issue and renew the certificates of the nodes
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_certificates
    apply: {tags: [node]}
  # Check mode cannot create the keys that the other tasks need.
  when: _elastickv_tls_mode != 'off' and not ansible_check_mode
  tags: [node]
