---
argument_specs:
  main:
    short_description: Install and start the Docker engine
    description:
      - A running engine is not changed, unless options are set. On a host without an engine, Debian's package is installed.
        systemd starts the engine; on a host without systemd, this role does.
    options:
      elastickv_docker_engine_install:
        type: bool
        default: true
        description: Install the engine if there is none. When this is false, the playbook fails on a host without an engine.
      elastickv_docker_engine_packages:
        type: list
        elements: str
        default: [docker.io, iptables, ca-certificates]
        description: Packages for the engine. With C(docker.io), the role adds C(docker-cli) on Debian 13, and C(apparmor) if the kernel uses it.
      elastickv_docker_engine_python_packages:
        type: list
        elements: str
        default: [python3-requests]
        description: Packages that Ansible's Docker modules require. Empty if the Python interpreter on the host has them.
      elastickv_docker_engine_options:
        type: dict
        default: {}
        description: >-
          Options that are merged into /etc/docker/daemon.json; other options in this file are kept. When the file changes,
          the engine is restarted. If a node runs on it, the role elastickv_node does this, one node at a time. For example, with
          C(live-restore) containers keep running during such a restart, and C(default-ulimits) sets the limit for open files.
          Only root may read a file that has a secret, such as the password of a proxy.
      elastickv_docker_engine_log:
        type: path
        default: /var/log/dockerd.log
        description: Log file of the engine on a host without systemd.
  restart:
    short_description: Restart the engine after a change of its options
    description: The role elastickv_node calls this while it changes one node after the other.
    options: {}
