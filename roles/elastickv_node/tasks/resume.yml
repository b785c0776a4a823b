---
- name: Gather the facts of the host
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: gather
    rolespec_validate: false

- name: Unlock the directories
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv_encryption
  vars:
    _elastickv_encryption_step: unlock
    _elastickv_gathered: true
  when: _elastickv_encrypted

- name: Check that a locked node has a key
  ansible.builtin.fail:
    msg: "{{ inventory_hostname }}: {{ elastickv_data_path }} is locked, and the inventory has no key; set elastickv_encryption_key"
  when: _elastickv_host.data.state == 'locked' and not _elastickv_encrypted

- name: Check that there is a container
  ansible.builtin.fail:
    msg: "{{ inventory_hostname }}: there is no container {{ elastickv_container_name }}; create it: {{ _elastickv_ansible }} elastickv.cluster.site"
  when: not _elastickv_host.container and not ansible_check_mode

- name: Start the existing container
  ansible.builtin.command:
    # Docker would wait up to a minute before it tries a locked node again.
    argv: [docker, "{{ 'restart' if _elastickv_host.data.state == 'locked' else 'start' }}", "{{ elastickv_container_name }}"]
  changed_when: true
  when:
    - _elastickv_host.container | length > 0
    # A locked node runs for a moment at each attempt. A healthy one has lost its key after its start, and still serves.
    - not _elastickv_host.container.running or (_elastickv_host.data.state == 'locked' and _elastickv_host.container.health != 'healthy')
