---
molecule_scenario: disaster
# First three parts of the addresses: .1 is the controller, and .2 has the registry and the object storage.
molecule_net: 10.213.69
molecule_base: hardened
# When a step runs alone, molecule/run.py first runs these earlier steps.
molecule_needs:
  no-survivor: [current-survivor]
# In the order of molecule.yml. Each of them writes a result, and verify.yml fails if one is missing.
molecule_drills:
  - flushed-database-brought-back
  - no-rehearsal-on-the-live-cluster
  - rehearsal
  - archive-newer-than-the-survivor
  - former-machines-taken-back
  - one-current-survivor
  - all-machines-destroyed

# The directory in which the operator works, with the inventory and the authority.
molecule_controller: "{{ molecule_build }}/controller"
molecule_password: only-for-molecule
molecule_keys_of_the_writer: {AWS_ACCESS_KEY_ID: writer, AWS_SECRET_ACCESS_KEY: only-for-molecule-writes}
molecule_keys_of_the_owner: {AWS_ACCESS_KEY_ID: owner, AWS_SECRET_ACCESS_KEY: only-for-molecule-owns}
molecule_keys_of_the_reader: {AWS_ACCESS_KEY_ID: reader, AWS_SECRET_ACCESS_KEY: only-for-molecule-reads}

# The clients need a certificate and an access key.
molecule_authority: "{{ molecule_controller }}/authority/ca.crt"
molecule_redis_cli:
  [redis-cli, --tls, --cacert, "{{ molecule_authority }}", --cert, "{{ molecule_controller }}/client.crt", --key, "{{ molecule_controller }}/client.key"]
molecule_environment:
  REDISCLI_AUTH: "{{ molecule_password }}"
  ELASTICKV_TLS_CA_FILE: "{{ molecule_authority }}"
  ELASTICKV_TLS_CERT_FILE: "{{ molecule_controller }}/client.crt"
  ELASTICKV_TLS_KEY_FILE: "{{ molecule_controller }}/client.key"
  AWS_ACCESS_KEY_ID: molecule
  AWS_SECRET_ACCESS_KEY: "{{ molecule_password }}"
molecule_writes: ["{{ ansible_playbook_python }}", -m, tests.kit.clients.last_writes]
molecule_bucket: ["{{ ansible_playbook_python }}", -m, tests.kit.clients.bucket, "http://{{ molecule_net }}.2:8333", elastickv]
