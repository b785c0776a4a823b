---
elastickv:
  hosts:
    n1: {ansible_host: 10.213.65.11}
    n2: {ansible_host: 10.213.65.12}
    n3: {ansible_host: 10.213.65.13}
    n4: {ansible_host: 10.213.65.14}
    n5: {ansible_host: 10.213.65.15}
elastickv_monitoring:
  hosts:
    watcher: {ansible_host: 10.213.65.31, ansible_user: admin}
  vars:
    elastickv_monitoring_scrape_interval: 5s
