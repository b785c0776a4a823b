---
elastickv:
  hosts:
    n1: {ansible_host: 10.213.68.11}
    n2: {ansible_host: 10.213.68.12}
    n3: {ansible_host: 10.213.68.13}
    n4: {ansible_host: 10.213.68.14}
    n5: {ansible_host: 10.213.68.15}
elastickv_monitoring:
  hosts:
    watcher: {ansible_host: 10.213.68.31, ansible_user: admin}
  vars:
    elastickv_monitoring_scrape_interval: 5s
