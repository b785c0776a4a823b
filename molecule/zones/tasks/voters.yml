---
#   molecule_site  the site whose hosts vote from now on: main or standby
- name: Change elastickv_learner in the inventory
  ansible.builtin.file:
    path: "{{ molecule_build }}/standby-votes"
    state: "{{ 'touch' if molecule_site == 'standby' else 'absent' }}"
    mode: "0644"
  delegate_to: localhost
  become: false
