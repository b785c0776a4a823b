---
- name: Get the status of the cluster
  ansible.builtin.import_tasks: ask.yml

- name: Check that the remaining nodes keep their quorum
  vars:
    __elastickv_stopped: "{{ _elastickv_chosen | map(attribute='id') | list }}"
    __elastickv_problem: "{{ _elastickv_status | elastickv.cluster._elastickv_without(__elastickv_stopped) }}"
  ansible.builtin.fail:
    msg: >-
      Nothing was stopped. {{ __elastickv_problem }}; omit --limit to stop the whole cluster, or first start the missing nodes:
      {{ _elastickv_ansible }} elastickv.cluster.start
  when:
    - _elastickv_excluded | length > 0
    - _elastickv_status.intact | intersect(__elastickv_stopped) | length > 0
    - __elastickv_problem | length > 0
  run_once: true
