---
- name: Remove the service and the rules
  elastickv.cluster.elastickv_firewall:
    path: "{{ _elastickv_firewall_file }}"
    table: "{{ _elastickv_firewall_table }}"
