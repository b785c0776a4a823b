---
# systemd returns when the engine answers.
- name: Restart the engine with systemd
  ansible.builtin.systemd_service:
    name: docker
    state: restarted

- name: Gather the facts of the host again
  ansible.builtin.include_role:
    name: elastickv.cluster.elastickv
    tasks_from: gather
