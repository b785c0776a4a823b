---
- name: Pull the image
  community.docker.docker_image_pull:
    name: "{{ elastickv_image }}"
    pull: always
  when: elastickv_image_source == 'registry' and _elastickv_keeps_machine

- name: Build the image, or load its archive
  ansible.builtin.include_tasks: "{{ elastickv_image_source }}.yml"
  when: elastickv_image_source != 'registry' and _elastickv_keeps_machine

- name: Gather the facts of the host again
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: gather
    rolespec_validate: false
