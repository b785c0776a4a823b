---
- name: Read the image's ID
  community.docker.docker_image_info:
    name: "{{ elastickv_image }}"
  register: __elastickv_image_seen
  when: not ansible_check_mode or __elastickv_image_host.docker_usable

- name: Store the image's ID
  ansible.builtin.set_fact:
    _elastickv_image_id: "{{ (__elastickv_image_seen.images | default([]) | first | default({})).Id | default('') }}"

- name: Explain what check mode cannot show
  ansible.builtin.debug:
    msg: "The image {{ elastickv_image }} is not on {{ inventory_hostname }} yet, so check mode cannot show changes of the container"
  when:
    - ansible_check_mode
    - _elastickv_image_id | length == 0

- name: Check that the image exists
  ansible.builtin.assert:
    that: ansible_play_hosts | map('extract', hostvars, '_elastickv_image_id') | select | list | length > 0
    quiet: true
    fail_msg: >-
      No machine has the image {{ elastickv_image }}. No container was changed.
      {{ 'The archive ' ~ elastickv_image_archive ~ ' contains other images; use that of this release, or set elastickv_image to one of them.'
      if elastickv_image_source == 'archive' else
      'Set elastickv_image_source to archive and elastickv_image_archive to the archive of the image, or set
      elastickv_image to its name in your registry.' }}
  run_once: true
  when: not ansible_check_mode

- name: Check that all machines have the same image
  vars:
    __elastickv_image_ids: "{{ dict(ansible_play_hosts | zip(ansible_play_hosts | map('extract', hostvars, '_elastickv_image_id'))) }}"
  ansible.builtin.assert:
    that: __elastickv_image_ids.values() | unique | length == 1
    quiet: true
    fail_msg: >-
      {{ ['The machines do not have the same ' ~ elastickv_image ~ '. No container was changed.']
      + (__elastickv_image_ids | dictsort | map('join', ': ') | list)
      + ['Use a digest or a version in elastickv_image, or load it from an archive (elastickv_image_source).'] }}
  run_once: true
  when: not ansible_check_mode
