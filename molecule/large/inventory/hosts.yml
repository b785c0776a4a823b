---
elastickv:
  hosts:
    n1: {ansible_host: 10.213.79.11}
    n2: {ansible_host: 10.213.79.12}
    n3: {ansible_host: 10.213.79.13}
