---
# The operator's own tasks for playbooks/maintain.yml. Unlike after a reboot, Docker does not start these containers again.
- name: Check that no node on this machine is a leader, and that all nodes of both clusters work
  ansible.builtin.command:
    argv: [docker, exec, "{{ item }}", /app, status, --wait=10s, --stable=0s, --json]
  loop: [elastickv, elastickv-jobs]
  register: molecule_status
  changed_when: false
  failed_when: molecule_status.rc != 0 or (molecule_status.stdout | from_json).leader == inventory_hostname

- name: Check that no playbook can change the first cluster meanwhile
  ansible.builtin.command:
    argv: "{{ molecule_run + [molecule_playbooks ~ '/start.yml'] }}"
  register: molecule_locked
  changed_when: false
  failed_when: molecule_locked.rc == 0 or 'Another playbook is changing this cluster' not in molecule_locked.stdout ~ molecule_locked.stderr
  delegate_to: localhost
  become: false
  when: inventory_hostname == 'n2'

- name: Stop the nodes of both clusters
  ansible.builtin.command:
    argv: [docker, stop, elastickv, elastickv-jobs]
  changed_when: true

- name: Record that this machine was maintained
  ansible.builtin.file:
    path: /run/maintained
    state: touch
    mode: "0644"
