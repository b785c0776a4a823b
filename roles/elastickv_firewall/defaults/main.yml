---
elastickv_firewall_enabled: false
elastickv_firewall_admin_networks: []
elastickv_firewall_client_networks: []
elastickv_firewall_monitoring_networks: []
elastickv_firewall_gate_seconds: 20
