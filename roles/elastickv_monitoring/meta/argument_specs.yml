---
argument_specs:
  main:
    short_description: Let Prometheus monitor the cluster and raise alerts
    description:
      - >-
        Installs Prometheus and Alertmanager from Debian's packages on the hosts of the group C(elastickv_monitoring), with the alerts, the
        token for the metrics and the settings for TLS. The targets are the hosts of the group C(elastickv).
      - >-
        With C(elastickv_monitoring_install=false), the role only writes the alerts, the targets and the secrets, for a Prometheus that
        another role installs. That role finds its jobs in the variable C(elastickv_monitoring_scrape_configs).
    options:
      elastickv_monitoring_install:
        type: bool
        default: true
        description: Install and configure Prometheus and Alertmanager.
      elastickv_monitoring_cluster:
        type: str
        description: >-
          The value of the label C(cluster) in all metrics and alerts. It must differ if Prometheus monitors several clusters. The default
          is C(elastickv_cluster_name), or C(elastickv) for a cluster without a name.
      elastickv_monitoring_receiver:
        type: dict
        default: {}
        description: >-
          Where Alertmanager sends alerts, as in its configuration, for example
          C({webhook_configs: [{url: "https://chat.example.com/hook"}]}). If empty, it only shows them.
      elastickv_monitoring_address:
        type: str
        default: 127.0.0.1:9090
        description: Address of Prometheus, which has no password.
      elastickv_monitoring_alertmanager_address:
        type: str
        default: 127.0.0.1:9093
        description: Address of Alertmanager, whose user C(prometheus) has the password in C(alertmanager.password).
      elastickv_monitoring_scrape_interval:
        type: str
        default: 15s
        description: How often the metrics are collected.
      elastickv_monitoring_retention:
        type: str
        default: 30d
        description: How long Prometheus stores the metrics.
      elastickv_monitoring_path:
        type: path
        default: /etc/prometheus
        description: Directory with the configuration of Prometheus.
      elastickv_monitoring_group:
        type: str
        default: prometheus
        description: Group that may read the secrets. The user of Prometheus must be in it.
  remove:
    short_description: Remove the targets of the cluster, so that it raises no more alerts
    options: {}
