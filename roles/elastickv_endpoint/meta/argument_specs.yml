---
argument_specs:
  main:
    short_description: Give clients one address for the cluster
    description:
      - >-
        Installs HAProxy from the system's packages on the hosts of the group C(elastickv_endpoint). It listens on localhost, or at a
        virtual IP address that the hosts share through keepalived. For each API, one port leads to the leader, and one to any ready
        node. docs/endpoint.md describes the endpoint.
      - >-
        Set these variables in the inventory, for the group C(elastickv_endpoint). Its hosts may also have C(elastickv_zone), whose nodes
        they prefer, and C(elastickv_address), if they connect to the nodes from another address than C(ansible_host).
    options:
      elastickv_endpoint_virtual_ip:
        type: str
        default: ""
        description: A free IP address in the network of the hosts. One of the hosts with the same value has it at a time.
      elastickv_endpoint_listen_address:
        type: str
        default: 127.0.0.1
        description: Where HAProxy listens if there is no virtual IP address.
      elastickv_endpoint_names:
        type: list
        elements: str
        default: []
        description: DNS names that you have given the endpoint. The certificates of the nodes get them, and the URLs have the first one.
      elastickv_endpoint_redis_leader_port:
        type: int
        default: 6379
        description: Redis port that leads to the leader. With 0, this and each of the following ports is closed.
      elastickv_endpoint_redis_ready_port:
        type: int
        default: 6380
        description: Redis port that leads to any ready node.
      elastickv_endpoint_dynamo_leader_port:
        type: int
        default: 8000
        description: DynamoDB port that leads to the leader.
      elastickv_endpoint_dynamo_ready_port:
        type: int
        default: 8001
        description: DynamoDB port that leads to any ready node.
      elastickv_endpoint_grpc_leader_port:
        type: int
        default: 50051
        description: gRPC port that leads to the leader. On the machine of a node, both gRPC ports must be 0.
      elastickv_endpoint_grpc_ready_port:
        type: int
        default: 50052
        description: gRPC port that leads to any ready node.
      elastickv_endpoint_check_seconds:
        type: float
        default: 1
        description: >-
          Interval of the health checks. The connections of a silent machine are closed after about twice as
          long, and those of a process that hangs after five times as long, or with TLS eleven times.
      elastickv_endpoint_interface:
        type: str
        default: ""
        description: Network interface for the virtual IP address. By default, the one that has the address of the host.
      elastickv_endpoint_router_id:
        type: int
        default: 0
        description: VRRP router ID, from 1 to 255, which must be unique in the network. With 0, it is the last byte of the virtual IP address.
      elastickv_endpoint_service:
        type: str
        description: >-
          Name of the systemd service, and of its directory in /etc. It begins with C(elastickv-). The default is
          C(elastickv-endpoint), or C(elastickv-NAME-endpoint) for a cluster with a name.
  update:
    short_description: Tell the installed endpoints what is about to change
    description: Runs in a play of the nodes, and also for the endpoints that C(--limit) excludes.
    options:
      _elastickv_endpoint_required:
        type: bool
        default: false
        description: Fail if an endpoint cannot be updated. Otherwise this only causes a warning.
  verify:
    short_description: Verify the endpoint
    description: Sends a request to each port, and checks that exactly one host has the virtual IP address.
  remove:
    short_description: Remove the endpoint
    description: Removes the services and their files. The packages stay.
