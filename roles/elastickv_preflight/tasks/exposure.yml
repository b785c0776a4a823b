---
- name: Find APIs without credentials at public addresses
  vars:
    __elastickv_preflight_exposures: >-
      {{ _elastickv_facts | elastickv.cluster._elastickv_exposures(groups, hostvars, _elastickv_restore_step | length > 0) }}
  ansible.builtin.set_fact:
    _elastickv_preflight_found: "{{ _elastickv_preflight_found + __elastickv_preflight_exposures.problems }}"
    _elastickv_preflight_notices: "{{ __elastickv_preflight_exposures.notices }}"

- name: Find the clients that the new release would refuse
  ansible.builtin.include_tasks: upgrade.yml
  when:
    - _elastickv_preflight_image | bool and not _elastickv_restore_step
    - ansible_run_tags | intersect(['all', 'preflight', 'node', 'containers']) | length > 0
    - _elastickv_host | elastickv.cluster._elastickv_gets_protected_mode

- name: Warn about clients that may be refused
  vars:
    __elastickv_preflight_all: "{{ ansible_play_hosts | map('extract', hostvars, '_elastickv_preflight_notices') | flatten }}"
  ansible.builtin.debug:
    msg: "{{ __elastickv_preflight_all | elastickv.cluster._elastickv_grouped | map('regex_replace', '^', 'WARNING: ') | list }}"
  when: __elastickv_preflight_all | length > 0
  run_once: true
