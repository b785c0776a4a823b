---
elastickv_monitoring_receiver:
  webhook_configs: [{url: "http://127.0.0.1:9/{{ elastickv_cluster_name | default('first') }}"}]
