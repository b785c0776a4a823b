---
# For a copy of the backup, and for the secrets of the repository and the archive. Nodes may share a machine.
_elastickv_restore_path: "{{ _elastickv_scratch }}/{{ elastickv_container_name }}-restore"
_elastickv_restore_settings: /run/{{ elastickv_container_name }}-restore
# In the data directory, for the new data until they take the place of the present data.
_elastickv_restore_draft: aside-restored
_elastickv_restore_container: "{{ elastickv_container_name }}-restore"
# Runs a command with the data directory of the node.
_elastickv_restore_run:
  [docker, run, --rm, --pull=never, "--user={{ elastickv_user_id }}:{{ elastickv_user_id }}", "--volume={{ elastickv_data_path }}:/var/lib/elastickv"]

# With -e elastickv_restore_to="2026-12-17 14:05:00", Ansible ends the value at the space and puts the rest into _raw_params.
_elastickv_restore_to: "{{ (elastickv_restore_to ~ ' ' ~ _raw_params | default('')) | trim if elastickv_restore_to else '' }}"
_elastickv_restore_archive: >-
  {{ elastickv_restore_archive | trim
  or (elastickv_backup_archive_path | default('') | trim if elastickv_restore_to or _elastickv_restore_playbook == 'recover' else '') }}
_elastickv_restore_in_bucket: "{{ _elastickv_restore_archive | elastickv.cluster._elastickv_in_bucket }}"
# Unlike --volume, --mount does not create a directory that is missing.
_elastickv_restore_from_archive: >-
  {{ ['--network=host', '--volume=' ~ _elastickv_restore_settings ~ ':/run/archive:ro', '--env-file=' ~ _elastickv_restore_settings ~ '/environment',
  elastickv_image, 'restore', _elastickv_restore_archive] + (['--asOf=' ~ elastickv_restore_as_of] if elastickv_restore_as_of else [])
  if _elastickv_restore_in_bucket
  else ['--network=none', '--mount=type=bind,readonly,target=/archive,"source=' ~ _elastickv_restore_archive ~ '"', elastickv_image, 'restore', '/archive'] }}
_elastickv_restore_reads_repository: >-
  {{ inventory_hostname == ansible_play_hosts_all | first and not elastickv_restore_as_of
  and (elastickv_restore_snapshot or (_elastickv_restore_playbook == 'recover' and elastickv_backup_repository | default(''))) is truthy }}

_elastickv_restore_request:
  playbook: "{{ _elastickv_restore_playbook }}"
  cluster_id: "{{ elastickv_restore_cluster_id | elastickv.cluster._elastickv_names | join(',') }}"
  file: "{{ elastickv_restore_file }}"
  snapshot: "{{ elastickv_restore_snapshot | string }}"
  archive: "{{ elastickv_restore_archive }}"
  to: "{{ _elastickv_restore_to | string }}"
  as_of: "{{ elastickv_restore_as_of | string }}"
  source: "{{ elastickv_restore_source | string }}"
  rehearsal: "{{ elastickv_restore_rehearsal | bool }}"
# The first node of the new cluster has served its data.
_elastickv_restore_begun: >-
  {{ hostvars[_elastickv_restore_record.host]._elastickv_host.marker.cluster_id | default('') == _elastickv_restore_record.cluster_id }}
