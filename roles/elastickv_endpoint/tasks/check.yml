---
- name: Check the settings of the endpoints
  vars:
    __elastickv_endpoint_problems: "{{ groups | elastickv.cluster._elastickv_endpoint_problems(hostvars) | elastickv.cluster._elastickv_grouped }}"
  ansible.builtin.fail:
    msg: "{{ ['No endpoint was changed. The inventory has mistakes:'] + __elastickv_endpoint_problems }}"
  when: __elastickv_endpoint_problems | length > 0
  run_once: true
