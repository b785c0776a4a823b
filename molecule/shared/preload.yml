---
# Gives the machines the images of elastickv_image_archive, so that site.yml need not deliver the archive to each machine.
# One machine loads the archive, and the others copy its image store. Afterwards, no Docker engine runs, as on new machines.
# A machine with containerd's image store (n4) cannot use that copy, and gets the archive from site.yml.
- name: Preload the image
  hosts: elastickv
  gather_facts: false
  any_errors_fatal: true
  vars:
    molecule_store: /srv/shared/image-store.tar
    molecule_sums: "{{ lookup('ansible.builtin.file', elastickv_image_archive | dirname ~ '/SHA256SUMS') }}"
  tasks:
    - name: Load the archive on the first machine, and pack its image store
      ansible.builtin.shell: |
        set -eu
        systemctl start docker.service
        docker load --input /srv/images/{{ elastickv_image_archive | relpath(molecule_project ~ '/build/molecule') }}
        systemctl stop docker.socket docker.service containerd.service
        tar --create --file {{ molecule_store }} --xattrs --directory /var/lib/docker --exclude ./engine-id .
      changed_when: true
      run_once: true

    # The role elastickv_image compares the checksum in this file with the checksum of its archive.
    - name: Unpack the image store, and record the checksum of the archive
      ansible.builtin.shell: |
        set -eu
        [ -d /var/lib/docker/image ] || tar --extract --file {{ molecule_store }} --xattrs --xattrs-include '*' --directory /var/lib/docker
        echo {{ molecule_sums.split() | first }} > /var/tmp/elastickv-image.sha256
      changed_when: true
      when: "'features' not in elastickv_docker_engine_options | default({})"

    - name: Remove the packed image store
      ansible.builtin.file:
        path: "{{ molecule_store }}"
        state: absent
      run_once: true
