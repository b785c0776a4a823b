---
# The names of all containers, networks and volumes begin with molecule-<scenario>. Files are in build/molecule/<scenario>.
molecule_project: "{{ lookup('ansible.builtin.env', 'MOLECULE_PROJECT_DIRECTORY') or lookup('ansible.builtin.env', 'PWD') }}"
molecule_build: "{{ molecule_project }}/build/molecule/{{ molecule_scenario }}"
molecule_prefix: "molecule-{{ molecule_scenario }}"
molecule_keys: "{{ molecule_build }}/keys"
molecule_gateway: "{{ molecule_net }}.1"
molecule_debian: "{{ 'trixie' if inventory_hostname is search('[24]') else 'bookworm' }}"
# A stage of molecule/node/Dockerfile.
molecule_kind: full
molecule_machine_image: "{{ molecule_debian }}-{{ molecule_kind }}"
# The steps of the scenario that this run of molecule/run.py leaves out.
molecule_skipped_steps: "{{ lookup('ansible.builtin.env', 'ELASTICKV_SKIPPED_STEPS').split() }}"
# Runs a playbook in a process of its own, as an operator does.
molecule_run: >-
  {{ [ansible_playbook_python | dirname ~ '/ansible-playbook',
  '-i', molecule_project ~ '/inventories/' ~ molecule_base,
  '-i', molecule_project ~ '/molecule/shared/inventory',
  '-i', molecule_project ~ '/molecule/' ~ molecule_scenario ~ '/inventory'] }}
# The clients on the controller use TLS if the nodes do.
molecule_authority: "{{ elastickv_tls_authority ~ '/ca.crt' if elastickv_tls | default(false) else '' }}"
molecule_redis_cli: "{{ ['redis-cli'] + (['--tls', '--cacert', molecule_authority] if molecule_authority else []) }}"
molecule_environment:
  REDISCLI_AUTH: "{{ elastickv_redis_password }}"
  ELASTICKV_TLS_CA_FILE: "{{ molecule_authority }}"
# Writes and checks values of every type of both APIs.
molecule_data: ["{{ ansible_playbook_python }}", -m, tests.kit.clients.every_type]
molecule_faults: "{{ molecule_project }}/molecule/shared/tasks/faults/"

ansible_ssh_private_key_file: "{{ molecule_keys }}/login"
# The drills stop machines, so connections need short timeouts.
ansible_ssh_common_args: >-
  -o UserKnownHostsFile={{ molecule_keys }}/known_hosts -o ConnectTimeout=5 -o ServerAliveInterval=3
  -o ServerAliveCountMax=2
