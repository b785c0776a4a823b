---
# Adds group_vars to inventories/second_cluster. ../inventory sets the addresses.
elastickv:
elastickv_endpoint:
