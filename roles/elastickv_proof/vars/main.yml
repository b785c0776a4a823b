---
# preflight.yml sets _elastickv_proof_on to the host where the clients run, and _elastickv_proof_report to the directory for the
# report on the controller.
_elastickv_proof_local: "{{ _elastickv_proof_on == 'localhost' }}"
# The directory on that host, the command that runs `elastickv drill` there, and the directory as this program sees it.
_elastickv_proof_directory: >-
  {{ _elastickv_proof_report if _elastickv_proof_local else '/var/tmp/elastickv-proof-' ~ (_elastickv_proof_report | basename) }}
# The clients use TLS if the nodes refuse others. While a cluster changes to TLS, they do not.
_elastickv_proof_tls: "{{ _elastickv_tls_mode == 'require' }}"
_elastickv_proof_authority: >-
  {{ ['--tlsCaFile', elastickv_tls_authority ~ '/ca.crt', '--tlsNodeName', _elastickv_node.tls_name] if _elastickv_proof_tls else [] }}
_elastickv_proof_certificate: >-
  {{ _elastickv_nodes | selectattr('host', 'equalto', _elastickv_proof_on) | map('elastickv.cluster.elastickv_tls_client') | flatten
  if _elastickv_proof_tls else [] }}
# With the secret in the data directory, the report can be stored in the cluster, where the web console shows it.
_elastickv_proof_secret: >-
  {{ _elastickv_nodes | selectattr('host', 'equalto', _elastickv_proof_on) | map(attribute='data_path')
  | map('regex_replace', '^.+$', '--volume=\g<0>:/var/lib/elastickv:ro') | list }}
_elastickv_proof_drill: >-
  {{ [elastickv_proof_program, 'drill'] if _elastickv_proof_local else
  ['docker', 'run', '--rm', '--pull', 'never', '--network', 'host', '-v', _elastickv_proof_directory ~ ':/report']
  + _elastickv_proof_certificate + _elastickv_proof_secret + _elastickv_proof_docker_options | default([]) + [elastickv_image, 'drill'] }}
# Clients do not use members that are dead already. Otherwise, those that begin there would fail when their next node restarts.
_elastickv_proof_dead: "{{ _elastickv_status.members | map(attribute='id') | intersect(_elastickv_status.silent) }}"
_elastickv_proof_nodes: "{{ _elastickv_nodes | map(attribute='id') | difference(_elastickv_proof_dead) if _elastickv_proof_dead else [] }}"
_elastickv_proof_out: "{{ _elastickv_proof_directory if _elastickv_proof_local else '/report' }}"
_elastickv_proof_container_host: "{{ elastickv_proof_host or _elastickv_asked.host }}"
