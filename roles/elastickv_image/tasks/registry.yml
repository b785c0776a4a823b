---
- name: Pull the image
  community.docker.docker_image_pull:
    name: "{{ elastickv_image }}"
    pull: always
  when:
    - _elastickv_keeps_machine
    - not ansible_check_mode
    # Only images/build.py gives such names, and no registry has them.
    - not elastickv_image.startswith('localhost/elastickv:')
