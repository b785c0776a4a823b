---
_elastickv_undo_path: "{{ elastickv_undo_scratch_path }}/{{ _elastickv_undo_name }}"
# With -e elastickv_undo_to="2026-12-17 14:05:00", Ansible ends the value at the space and puts the rest into _raw_params.
_elastickv_undo_to: "{{ (elastickv_undo_to ~ ' ' ~ _raw_params | default('')) | trim if elastickv_undo_to else '' }}"
_elastickv_undo_archive: "{{ (elastickv_undo_archive or elastickv_backup_archive_path | default('')) | trim }}"
_elastickv_undo_in_s3: "{{ _elastickv_undo_archive | elastickv.cluster._elastickv_in_bucket }}"
_elastickv_undo_cluster_id: "{{ elastickv_undo_cluster_id or ('' if elastickv_undo_archive else _elastickv_status.cluster_id) }}"

_elastickv_undo_secret_of_node: "{{ elastickv_config_path }}/secrets/{{ 'dynamo-credentials' if elastickv_undo_table else 'redis-password' }}"
_elastickv_undo_secret: >-
  {{ _elastickv_undo_path ~ '/secret' if elastickv_undo_secret_file
  else _elastickv_undo_secret_of_node if _elastickv_undo_secret_of_node in _elastickv_secrets.files else '' }}

# Unlike --volume, --mount does not create a path that is missing.
_elastickv_undo_mounts: >-
  {{ ['--volume', _elastickv_undo_path ~ ':/scratch']
  + (['--volume', _elastickv_undo_path ~ '/archive:/run/archive:ro', '--env-file', _elastickv_undo_path ~ '/archive/environment']
  if _elastickv_undo_in_s3 | bool else ['--mount', 'type=bind,readonly,target=/archive,source=' ~ _elastickv_undo_archive])
  + (['--mount', 'type=bind,readonly,target=/run/secret,source=' ~ _elastickv_undo_secret] if _elastickv_undo_secret else [])
  + (_elastickv_node | elastickv.cluster._elastickv_tls_client if _elastickv_tls_mode != 'off' else []) }}

_elastickv_undo_selection: >-
  {{ {'--database': elastickv_undo_database, '--match': elastickv_undo_match, '--table': elastickv_undo_table,
  '--intoDatabase': elastickv_undo_into_database, '--prefix': elastickv_undo_prefix, '--intoTable': elastickv_undo_into_table}.items()
  | rejectattr(1, 'none') | map('join', '=') | list }}
# Empty ones are left out.
_elastickv_undo_flags:
  --until: "{{ _elastickv_undo_to }}"
  --cluster: "{{ _elastickv_undo_cluster_id }}"
  --scratch: /scratch
  --replace: "{{ elastickv_undo_replace | bool }}"
  --acceptLoss: "{{ elastickv_undo_accept_loss | elastickv.cluster._elastickv_names | join(',') }}"
  --dryRun: "{{ ansible_check_mode }}"
  --redisAddress: "{{ '' if elastickv_undo_table else _elastickv_node.redis }}"
  --redisUser: "{{ elastickv_undo_redis_user }}"
  --redisRequirePassFile: "{{ '/run/secret' if _elastickv_undo_secret and not elastickv_undo_table else '' }}"
  --dynamoAddress: "{{ _elastickv_node.dynamo if elastickv_undo_table else '' }}"
  --dynamoCredentialsFile: "{{ '/run/secret' if _elastickv_undo_secret and elastickv_undo_table else '' }}"
