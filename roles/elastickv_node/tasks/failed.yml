---
- name: Read the end of the node's log
  ansible.builtin.command:
    argv: [docker, logs, --tail, "5", "{{ elastickv_container_name }}"]
  register: __elastickv_node_log
  changed_when: false
  failed_when: false
  when: inventory_hostname in __elastickv_node_failed

- name: Show the end of the log
  ansible.builtin.debug:
    msg: "{{ ['The end of the log of ' ~ inventory_hostname ~ ':'] + __elastickv_node_log.stdout_lines + __elastickv_node_log.stderr_lines }}"
  when: __elastickv_node_log.stdout_lines is defined

- name: Stop here and leave the other nodes alone
  ansible.builtin.fail:
    msg: "{{ _elastickv_outcome }}"
  run_once: true
