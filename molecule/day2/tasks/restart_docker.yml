---
# The operator's own tasks for playbooks/maintain.yml.
- name: Restart Docker, as after an update
  ansible.builtin.systemd_service:
    name: docker
    state: restarted

- name: Record that this machine was maintained
  ansible.builtin.file:
    path: /run/maintained
    state: touch
    mode: "0644"
