---
molecule_scenario: endpoint
# First three parts of the addresses: .1 is the controller, the nodes start at .11, and the endpoints at .21.
molecule_net: 10.213.71
molecule_virtual_ip: "{{ molecule_net }}.10"
molecule_members: first
molecule_run: >-
  {{ [ansible_playbook_python | dirname ~ '/ansible-playbook', '-i', molecule_project ~ '/molecule/shared/inventory',
  '-i', molecule_project ~ '/molecule/endpoint/inventory',
  '-i', molecule_project ~ '/molecule/endpoint/inventories/' ~ molecule_members ~ '.yml'] }}
molecule_playbooks: "{{ molecule_project }}/playbooks"
molecule_application_environment:
  ANSIBLE_NOCOLOR: "1"
  ANSIBLE_FORCE_COLOR: "0"
  AWS_ACCESS_KEY_ID: molecule
  AWS_SECRET_ACCESS_KEY: only-for-molecule
  AWS_EC2_METADATA_DISABLED: "true"
  ELASTICKV_TLS_CA_FILE: "{{ molecule_build }}/authority/ca.crt"
  ELASTICKV_TLS_CERT_FILE: "{{ molecule_build }}/client.crt"
  ELASTICKV_TLS_KEY_FILE: "{{ molecule_build }}/client.key"
  REDISCLI_AUTH: only-for-molecule
  # Otherwise redis-py reads all CA certificates of the system for each connection.
  SSL_CERT_FILE: "{{ molecule_build }}/authority/ca.crt"
# When a step runs alone, molecule/run.py first runs these earlier steps.
molecule_needs:
  endpoints: [refusals, nodes]
# In the order of molecule.yml. Each of them writes a result, and verify.yml fails if one is missing.
molecule_drills:
  - workers-lose-their-endpoint
  - no-access-from-outside
  - no-port-of-another-program
  - no-address-on-two-machines
  - drill-through-the-endpoint
  - rolling-restart
  - leader-loses-power
  - node-replaced
  - haproxy-killed
  - endpoint-machine-stopped
  - endpoint-machine-unreachable
  - endpoint-machine-loses-power
  - endpoint-removed
