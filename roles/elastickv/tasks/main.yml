---
# Ansible has already checked the settings with the argument specs. It would drop the warnings of a task that is skipped.
- name: Warn about variables with old names
  ansible.builtin.set_fact:
    _elastickv_old_variables_used: "{{ query('ansible.builtin.varnames', '^elastickv_') | elastickv.cluster.elastickv_old_names(_elastickv_old_variables) }}"
