---
- name: Choose a directory on the controller
  ansible.builtin.set_fact:
    _elastickv_bundle_directory: "{{ elastickv_bundle_path | elastickv.cluster._elastickv_local_path }}/{{ now(utc=true).strftime('%Y%m%d-%H%M%S') }}"
  run_once: true

- name: Create the directory, and keep it out of Git
  elastickv.cluster.elastickv_files:
    files:
      - {path: "{{ _elastickv_bundle_directory }}", state: directory, mode: "0700"}
      - {path: "{{ _elastickv_bundle_directory }}/.gitignore", content: "*\n"}
  delegate_to: localhost
  become: false
  vars: {ansible_become: false}
  run_once: true

- name: Create a temporary directory on the host
  ansible.builtin.tempfile:
    state: directory
  register: __elastickv_bundle_temporary

- name: Write the logs, the settings and the status to an archive
  elastickv.cluster.elastickv_bundle:
    commands: "{{ _elastickv_bundle_commands | combine(elastickv_bundle_commands) }}"
    secrets: "{{ elastickv_config_path }}/secrets"
    directory: "{{ elastickv_id }}"
    dest: "{{ __elastickv_bundle_temporary.path }}/{{ elastickv_id }}.tar.gz"

- name: Copy the archive to the controller
  ansible.builtin.fetch:
    src: "{{ __elastickv_bundle_temporary.path }}/{{ elastickv_id }}.tar.gz"
    dest: "{{ _elastickv_bundle_directory }}/"
    flat: true

- name: Remove the temporary directory
  ansible.builtin.file:
    path: "{{ __elastickv_bundle_temporary.path }}"
    state: absent

- name: Show where the archives are
  ansible.builtin.debug:
    msg: >-
      {{ _elastickv_bundle_directory }} has an archive for each host. Passwords, access keys and tokens are masked. Addresses and the names of
      hosts are not, so look at the files before you publish them.
  run_once: true
