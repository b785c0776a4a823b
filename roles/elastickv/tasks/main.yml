---
# The playbooks choose their strategy, but an operator's own play may have another one.
- name: Check that the hosts wait for each other
  elastickv.cluster.elastickv_strategy:
  run_once: true

# Ansible has already checked the settings with the argument specs.
- name: Store the nodes
  ansible.builtin.set_fact:
    _elastickv_nodes: "{{ groups['elastickv'] | default([]) | elastickv.cluster.elastickv_topology(hostvars) }}"
  run_once: true

# Ansible ends a value of -e at a space, and puts the rest into _raw_params. A restore and an undo read the time of day from there.
- name: Check that no value of -e was cut off at a space
  ansible.builtin.fail:
    msg: >-
      Nothing was changed. A value of -e contains a space, and Ansible has cut it off there; put it in two kinds of quotes:
      -e 'name="two words"'. Or it is the name of a file, which needs an @: -e @variables.yml
  when:
    - _raw_params is defined
    - not ((elastickv_restore_to | default('') or elastickv_undo_to | default('')) and _raw_params is match('[0-9]+[:.][0-9]+|UTC|Z|[-+][0-9]'))
  run_once: true
