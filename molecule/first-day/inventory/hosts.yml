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
# The machines of docs/production.md, at the addresses that tests/docs/production.py gives them.
molecule_others:
  hosts:
    n1: {ansible_host: 10.213.77.111}
    n2: {ansible_host: 10.213.77.112}
    n3: {ansible_host: 10.213.77.113}
    lb1: {ansible_host: 10.213.77.121}
    lb2: {ansible_host: 10.213.77.122}
    monitor: {ansible_host: 10.213.77.109}
    spare: {ansible_host: 10.213.77.141}
  vars:
    ansible_user: admin
    ansible_become: true
