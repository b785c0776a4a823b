---
elastickv:
  hosts:
    n1: {ansible_host: 10.213.70.11, elastickv_zone: a}
    n2: {ansible_host: 10.213.70.12, elastickv_zone: b}
    n3: {ansible_host: 10.213.70.13, elastickv_zone: c}
    n4: {ansible_host: 10.213.70.14, elastickv_zone: standby}
    n5: {ansible_host: 10.213.70.15, elastickv_zone: standby}
