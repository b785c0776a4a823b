---
# The files in ../inventories say which of these machines are nodes.
molecule_others:
  hosts:
    n1: {ansible_host: 10.213.71.11, elastickv_zone: a}
    n2: {ansible_host: 10.213.71.12, elastickv_zone: b}
    n3: {ansible_host: 10.213.71.13, elastickv_zone: c}
    n4: {ansible_host: 10.213.71.14, elastickv_zone: a}
  children:
    elastickv_endpoint:
      hosts:
        e1: {ansible_host: 10.213.71.21, elastickv_endpoint_virtual_ip: "{{ molecule_virtual_ip }}/24", elastickv_endpoint_names: db.example.com}
        e2: {ansible_host: 10.213.71.22, elastickv_endpoint_virtual_ip: "{{ molecule_virtual_ip }}/24", elastickv_endpoint_names: db.example.com}
        # The machine of an application.
        app: {ansible_host: 10.213.71.31, elastickv_zone: c}
  vars:
    ansible_user: admin
    ansible_become: true
