---
# Changes the inventory of the operator.
#   molecule_edits  the replacement for each regular expression
- name: Edit the inventory
  ansible.builtin.replace:
    path: "{{ molecule_home }}/hosts.ini"
    regexp: "{{ item.key }}"
    replace: "{{ item.value }}"
  loop: "{{ molecule_edits | dict2items }}"
  delegate_to: localhost
  vars: {ansible_become: false}
  run_once: true
