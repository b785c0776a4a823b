---
elastickv_monitoring_install: true
elastickv_monitoring_cluster: "{{ _elastickv_monitoring_suffix[1:] or 'elastickv' }}"
elastickv_monitoring_receiver: {}
elastickv_monitoring_address: 127.0.0.1:9090
elastickv_monitoring_alertmanager_address: 127.0.0.1:9093
elastickv_monitoring_scrape_interval: 15s
elastickv_monitoring_retention: 30d
elastickv_monitoring_path: /etc/prometheus
elastickv_monitoring_group: prometheus
