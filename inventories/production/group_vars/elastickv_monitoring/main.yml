---
# Where alerts go, as in the configuration of Alertmanager. Without a receiver, they reach nobody (docs/monitoring.md).
# If the URL is a secret, put it into a vault.yml in this directory.
elastickv_monitoring_receiver:
  webhook_configs: [{url: "https://chat.example.com/hook"}]
