---
# For scenarios that deploy the cluster from the installed collection, not from this directory.
- name: Install the collection from its archive
  hosts: localhost
  gather_facts: false
  vars:
    molecule_galaxy: ["{{ ansible_playbook_python | dirname }}/ansible-galaxy", collection]
  tasks:
    - name: Build the archive, and install it
      ansible.builtin.command:
        argv: "{{ molecule_galaxy + item }}"
        chdir: "{{ molecule_project }}"
      loop:
        - [build, --force, --output-path, "{{ molecule_build }}"]
        - [install, --force, --no-deps, --collections-path, "{{ molecule_build }}/collections", "{{ molecule_archive }}"]
      vars:
        molecule_version: "{{ (lookup('ansible.builtin.file', molecule_project ~ '/galaxy.yml') | from_yaml).version }}"
        molecule_archive: "{{ molecule_build }}/elastickv-cluster-{{ molecule_version }}.tar.gz"
      changed_when: true

    - name: Check that Ansible uses the installed collection
      ansible.builtin.command:
        argv: ["{{ ansible_playbook_python | dirname }}/ansible-doc", --list_files, elastickv.cluster]
      environment: {ANSIBLE_COLLECTIONS_PATH: "{{ molecule_build }}/collections"}
      register: molecule_files
      changed_when: false
      failed_when: molecule_build ~ '/collections/' not in molecule_files.stdout
