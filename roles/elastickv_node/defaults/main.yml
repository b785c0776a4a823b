---
elastickv_node_environment: {}
elastickv_node_nofile: 0
elastickv_node_memory: ""
