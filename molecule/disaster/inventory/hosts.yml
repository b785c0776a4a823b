---
# The cluster moves from the machines old-… over mid-… to n1 to n5. tasks/controller.yml writes the operator's inventory for each.
elastickv:
  hosts:
    n1: {ansible_host: 10.213.69.11}
    n2: {ansible_host: 10.213.69.12}
    n3: {ansible_host: 10.213.69.13}
    n4: {ansible_host: 10.213.69.14}
    n5: {ansible_host: 10.213.69.15}
molecule_others:
  hosts:
    old-1: {ansible_host: 10.213.69.21}
    old-2: {ansible_host: 10.213.69.22}
    old-3: {ansible_host: 10.213.69.23}
    mid-2: {ansible_host: 10.213.69.32}
    mid-3: {ansible_host: 10.213.69.33}
    spare: {ansible_host: 10.213.69.41}
  vars:
    ansible_user: admin
    ansible_become: true
