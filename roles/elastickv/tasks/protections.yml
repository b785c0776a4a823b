---
# The role elastickv_preflight reports the same among its other findings. This check also runs without that role, and with any tags.
- name: Check that the cluster loses no protection
  vars:
    __elastickv_opened: "{{ inventory_hostname | elastickv.cluster._elastickv_opening_problems(_elastickv_facts, _elastickv_guarded) }}"
  ansible.builtin.fail:
    msg: "No protection was removed. {{ __elastickv_opened | join('. ') }}"
  # A restore has checked this before it emptied the nodes.
  when: _elastickv_restore_step != 'join' and __elastickv_opened | length > 0
  any_errors_fatal: true
