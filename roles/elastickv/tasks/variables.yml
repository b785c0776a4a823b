---
# The role elastickv_preflight reports the same among its other findings.
- name: Refuse variables that are unknown or have a wrong value
  vars:
    __elastickv_mistakes: "{{ query('ansible.builtin.varnames', '^elastickv_') | elastickv.cluster._elastickv_variable_problems }}"
  ansible.builtin.fail:
    msg: "Nothing was changed. {{ __elastickv_mistakes | join('. ') }}"
  when: __elastickv_mistakes | length > 0
  any_errors_fatal: true
