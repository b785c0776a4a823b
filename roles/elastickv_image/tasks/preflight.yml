---
- name: Gather the facts of the host
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: gather
  when: not _elastickv_gathered

- name: Look for problems with the image
  ansible.builtin.set_fact:
    __elastickv_image_problems: "{{ _elastickv_facts | elastickv.cluster._elastickv_image_problems }}"
  run_once: true

- name: Report the problems with the image
  vars:
    _elastickv_problems: "{{ __elastickv_image_problems }}"
    _elastickv_outcome: No image and no container was changed; solve the problems above first
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: refuse
  when: _elastickv_problems | length > 0
  run_once: true
