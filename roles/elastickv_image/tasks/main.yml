---
- name: Check the settings
  ansible.builtin.include_tasks: preflight.yml
  when: not _elastickv_gathered

- name: Deliver the image
  ansible.builtin.include_tasks: deliver.yml
  when: _elastickv_image_needed[elastickv_image_source]

- name: Check that all machines have the same image
  vars:
    _elastickv_problems: "{{ _elastickv_facts | elastickv.cluster._elastickv_image_differences(elastickv_image) }}"
    _elastickv_outcome: No container was changed; solve the problems above first
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: refuse
  when: not ansible_check_mode and _elastickv_problems | length > 0
  run_once: true
