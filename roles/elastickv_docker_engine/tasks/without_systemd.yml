---
- name: Report that the engine still uses its old options
  ansible.builtin.debug:
    msg: >-
      {{ inventory_hostname }}: /etc/docker/daemon.json has changed, but this role cannot restart the engine without systemd;
      stop dockerd and run this playbook again
  when: _elastickv_docker_engine_outdated and _elastickv_host.docker_socket

- name: Start the engine
  # The package's init script increases limits, which is not allowed on some hosts.
  ansible.builtin.command:
    argv: [/sbin/start-stop-daemon, --start, --oknodo, --background, --no-close, --exec, /usr/sbin/dockerd,
           --output, "{{ elastickv_docker_engine_log }}", --, --pidfile, /var/run/docker.pid]
  changed_when: true
  when: not _elastickv_host.docker_socket

- name: Wait until the engine answers
  community.docker.docker_host_info:
  register: __elastickv_docker_engine_answer
  until: __elastickv_docker_engine_answer is succeeded
  retries: 30
  delay: 1
  when: not _elastickv_host.docker_socket and not ansible_check_mode
