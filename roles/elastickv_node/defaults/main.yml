---
elastickv_node_environment: {}
elastickv_node_nofile: 0
elastickv_node_memory: ""
elastickv_node_defrag_rewrite: false
_elastickv_node_bootstrap: false
_elastickv_node_tls: "{{ (_elastickv_node_tls_steps | first)[inventory_hostname] }}"
