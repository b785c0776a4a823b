---
# Five nodes in three zones. The cluster survives the loss of any two machines, or of any zone.
elastickv:
  hosts:
    n1: {ansible_host: 10.0.0.11, elastickv_zone: a}
    n2: {ansible_host: 10.0.0.12, elastickv_zone: b}
    n3: {ansible_host: 10.0.0.13, elastickv_zone: c}
    n4: {ansible_host: 10.0.0.14, elastickv_zone: a}
    n5: {ansible_host: 10.0.0.15, elastickv_zone: b}

# One address for all clients (docs/endpoint.md).
elastickv_endpoint:
  hosts:
    lb1: {ansible_host: 10.0.0.21}
    lb2: {ansible_host: 10.0.0.22}

# Prometheus and its alerts (docs/monitoring.md).
elastickv_monitoring:
  hosts:
    monitor: {ansible_host: 10.0.2.9}
