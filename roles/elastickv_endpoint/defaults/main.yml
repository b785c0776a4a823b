---
elastickv_endpoint_virtual_ip: ""
elastickv_endpoint_listen_address: 127.0.0.1
elastickv_endpoint_names: []
elastickv_endpoint_redis_leader_port: 6379
elastickv_endpoint_redis_ready_port: 6380
elastickv_endpoint_dynamo_leader_port: 8000
elastickv_endpoint_dynamo_ready_port: 8001
elastickv_endpoint_grpc_leader_port: 50051
elastickv_endpoint_grpc_ready_port: 50052
elastickv_endpoint_check_seconds: 1
elastickv_endpoint_interface: ""
elastickv_endpoint_router_id: 0
elastickv_endpoint_service: elastickv{{ groups | elastickv.cluster._elastickv_inventory_suffix(hostvars) }}-endpoint

# The input of an entry point. Only playbooks set it.
_elastickv_endpoint_required: false
