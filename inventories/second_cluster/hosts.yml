---
# A second cluster, on three of the machines of five_nodes. Each cluster has an inventory of its own (docs/several-clusters.md).
elastickv:
  hosts:
    n1: {ansible_host: 10.0.0.11}
    n2: {ansible_host: 10.0.0.12}
    n3: {ansible_host: 10.0.0.13}
