---
- name: Check that the packages may be installed
  ansible.builtin.fail:
    msg: >-
      {{ inventory_hostname }}: Docker lacks {{ _elastickv_docker_engine_plan.packages | join(', ') }}, and elastickv_docker_engine_install is
      false; install this, or set elastickv_docker_engine_install to true
  when: not elastickv_docker_engine_install | bool

- name: Install the engine and the requirements of Ansible's Docker modules
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: packages
  vars:
    _elastickv_packages: "{{ _elastickv_docker_engine_plan.packages }}"
