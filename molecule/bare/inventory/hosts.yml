---
elastickv:
  hosts:
    n1: {ansible_host: 10.213.62.11}
    n2: {ansible_host: 10.213.62.12}
    n3: {ansible_host: 10.213.62.13}
