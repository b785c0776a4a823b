---
# Creates containers that act as machines.
#   molecule_machines  their hosts
- name: Build the images if their inputs have changed
  ansible.builtin.command:
    argv: >-
      {{ [ansible_playbook_python, molecule_project ~ '/molecule/node/make.py']
      + (['--upgrades'] if molecule_scenario in ['clusters', 'day2'] else [])
      + groups['all'] | map('extract', hostvars, 'molecule_machine_image') | unique | list }}
  changed_when: true

# The machines run without --privileged. systemd, Docker and nft need SYS_ADMIN and NET_ADMIN. Docker's health checks need
# SYS_PTRACE for containers whose process does not run as root. With SYS_TIME, a machine could change the clock of the
# host that runs the tests.
- name: Start the containers
  community.docker.docker_container:
    name: "{{ molecule_prefix }}-{{ item }}"
    hostname: "{{ item }}"
    image: "molecule-node:{{ hostvars[item].molecule_machine_image }}"
    pull: never
    capabilities: [SYS_ADMIN, NET_ADMIN, SYS_PTRACE]
    security_opts: [seccomp=unconfined, apparmor=unconfined]
    cgroupns_mode: private
    tmpfs: [/run, /run/lock, /tmp]
    # In these scenarios, the data directory is a mount point, as with a disk of its own.
    mounts: >-
      {{ [{'type': 'volume', 'target': '/var/lib/containerd'}]
      + ([{'type': 'volume', 'target': '/var/lib/elastickv'}] if molecule_scenario in ['backups', 'day2', 'disaster', 'large'] else []) }}
    volumes:
      # A volume, because overlay2 does not work on the overlay file system of a container.
      - "{{ molecule_prefix }}-{{ item }}:/var/lib/docker"
      - "{{ molecule_keys }}:/etc/molecule:ro"
      # preload.yml reads the archives of the node image there.
      - "{{ molecule_project }}/build/molecule:/srv/images:ro"
      # All machines share this directory.
      - "{{ molecule_build }}/shared:/srv/shared"
    networks:
      - name: "{{ molecule_prefix }}"
        ipv4_address: "{{ hostvars[item].ansible_host }}"
    networks_cli_compatible: true
  loop: "{{ molecule_machines }}"
