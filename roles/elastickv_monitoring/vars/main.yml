---
# Roles that run after this one in the same play may use this variable.
elastickv_monitoring_scrape_configs:
  - "{{ {'job_name': 'elastickv' ~ _elastickv_monitoring_suffix, 'scrape_interval': elastickv_monitoring_scrape_interval,
    'file_sd_configs': [{'files': [_elastickv_monitoring_files ~ '/targets.json']}]}
    | combine({'authorization': {'credentials_file': _elastickv_monitoring_files ~ '/token'}} if _elastickv_monitoring_token else {})
    | combine({'tls_config': _elastickv_monitoring_tls} if _elastickv_monitoring_tls else {}) }}"

_elastickv_monitoring_suffix: "{{ groups | elastickv.cluster._elastickv_inventory_suffix(hostvars) }}"
_elastickv_monitoring_files: "{{ elastickv_monitoring_path }}/elastickv{{ _elastickv_monitoring_suffix }}"
_elastickv_monitoring_nodes: "{{ groups['elastickv'] | default([]) }}"
# The settings of the nodes. This host is usually not one of them.
_elastickv_monitoring_node: "{{ hostvars[_elastickv_monitoring_nodes | first] }}"
_elastickv_monitoring_token: "{{ _elastickv_monitoring_node.elastickv_metrics_token | default('') }}"
_elastickv_monitoring_authority: >-
  {{ _elastickv_monitoring_node.elastickv_tls_authority | default(inventory_dir ~ '/authority' ~ _elastickv_monitoring_suffix)
  | elastickv.cluster._elastickv_local_path }}
_elastickv_monitoring_authorities: >-
  {{ [_elastickv_monitoring_authority] + _elastickv_monitoring_node.elastickv_certificates_trusted | default([])
  | elastickv.cluster._elastickv_names | map('elastickv.cluster._elastickv_local_path') | list }}
_elastickv_monitoring_uses_tls: "{{ _elastickv_monitoring_node.elastickv_tls | default(false) | bool }}"
# Nodes with --tlsAuthClients=yes require a certificate from Prometheus, too.
_elastickv_monitoring_certificate: >-
  {{ _elastickv_monitoring_uses_tls | bool
  and (_elastickv_monitoring_node.elastickv_extra_flags | default({})).tlsAuthClients | default('no') | string | lower in ['yes', 'true', 'on', '1'] }}
_elastickv_monitoring_tls: >-
  {{ ({'ca_file': _elastickv_monitoring_files ~ '/ca.crt'} if _elastickv_monitoring_uses_tls | bool else {})
  | combine({'cert_file': _elastickv_monitoring_files ~ '/client.crt', 'key_file': _elastickv_monitoring_files ~ '/client.key'}
  if _elastickv_monitoring_certificate | bool else {}) }}

_elastickv_monitoring_prometheus:
  global:
    scrape_interval: "{{ elastickv_monitoring_scrape_interval }}"
    evaluation_interval: "{{ elastickv_monitoring_scrape_interval }}"
  rule_files: ["{{ elastickv_monitoring_path }}/rules/*.yml"]
  alerting:
    alertmanagers:
      - static_configs: [{targets: ["{{ elastickv_monitoring_alertmanager_address }}"]}]
        basic_auth: {username: prometheus, password_file: "{{ elastickv_monitoring_path }}/alertmanager.password"}
  scrape_configs: >-
    {{ elastickv_monitoring_scrape_configs | elastickv.cluster._elastickv_monitoring_jobs(_elastickv_monitoring_present[0],
    __elastickv_monitoring_targets.files | map(attribute='path') | list) }}
_elastickv_monitoring_alertmanager: >-
  {{ elastickv_monitoring_receiver
  | elastickv.cluster._elastickv_monitoring_routes(_elastickv_monitoring_present[1], _elastickv_monitoring_suffix, elastickv_monitoring_cluster) }}
# The configurations of Prometheus and Alertmanager before this run, which may have other clusters.
_elastickv_monitoring_present: >-
  {{ __elastickv_monitoring_read.results | map(attribute='content', default='') | map('b64decode') | map('from_yaml') | list }}
