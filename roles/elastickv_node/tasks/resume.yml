---
- name: Gather the facts of the host
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: gather
    rolespec_validate: false

- name: Check that there is a container
  ansible.builtin.fail:
    msg: "{{ inventory_hostname }}: there is no container {{ elastickv_container_name }}; create it: {{ _elastickv_ansible }} elastickv.cluster.site"
  when: not _elastickv_host.container and not ansible_check_mode

- name: Start the existing container
  ansible.builtin.command:
    argv: [docker, start, "{{ elastickv_container_name }}"]
  changed_when: true
  when: _elastickv_host.container | length > 0 and not _elastickv_host.container.running
