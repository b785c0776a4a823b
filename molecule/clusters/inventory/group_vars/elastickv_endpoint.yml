---
# The endpoints are on the machine of a node, so they must not offer gRPC.
elastickv_endpoint_grpc_leader_port: 0
elastickv_endpoint_grpc_ready_port: 0
