---
- name: Install the collection from its archive
  ansible.builtin.import_playbook: ../shared/install_collection.yml

- name: Preload the image
  ansible.builtin.import_playbook: ../shared/preload.yml
