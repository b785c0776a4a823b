---
# A free address in the network of lb1 and lb2. In a public cloud, run the endpoint on the machines of the applications instead.
elastickv_endpoint_virtual_ip: 10.0.0.10
