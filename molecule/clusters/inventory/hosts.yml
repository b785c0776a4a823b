---
# Both clusters have these hosts. They share the machine of their endpoints, and one Prometheus.
elastickv:
  hosts:
    n1: {ansible_host: 10.213.72.11}
    n2: {ansible_host: 10.213.72.12}
    n3: {ansible_host: 10.213.72.13}
elastickv_endpoint:
  hosts:
    n3:
elastickv_monitoring:
  hosts:
    n1:
