---
# The operator's own tasks for playbooks/maintain.yml. The module `reboot` cannot restart a container.
- name: Shut the machine down
  ansible.builtin.command:
    argv: [docker, stop, --time, "120", "{{ molecule_prefix }}-{{ inventory_hostname }}"]
  changed_when: true
  delegate_to: localhost
  become: false

- name: Wait as long as a server's firmware takes
  ansible.builtin.wait_for:
    timeout: 30
  delegate_to: localhost
  become: false

- name: Start the machine
  ansible.builtin.command:
    argv: [docker, start, "{{ molecule_prefix }}-{{ inventory_hostname }}"]
  changed_when: true
  delegate_to: localhost
  become: false

- name: Wait until the machine is ready
  ansible.builtin.include_tasks: "{{ molecule_project }}/molecule/shared/tasks/ready.yml"

# The machines share the page cache of one kernel, which has not restarted.
- name: Remove the node's files from the page cache
  ansible.builtin.command:
    argv: [find, "{{ elastickv_data_path }}/state", -type, f, -exec, dd, "if={}", iflag=nocache, count=0, ;]
  changed_when: true
