---
- name: Inspect the container
  community.docker.docker_container_info:
    name: elastickv
  register: molecule_now
