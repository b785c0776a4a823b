---
# This inventory only creates and examines the machines. The cluster is deployed with files/hosts.ini.
elastickv:
  hosts:
    db-1: {ansible_host: 10.213.77.11}
    db-2.example: {ansible_host: 10.213.77.12}
    db-3.example: {ansible_host: 10.213.77.13}
    db-4.example: {ansible_host: 10.213.77.14}
  vars:
    ansible_user: admin
    ansible_become: true
