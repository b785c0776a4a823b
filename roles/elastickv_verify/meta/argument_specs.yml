---
argument_specs:
  main:
    short_description: Verify the members, and read and write through the nodes
    description:
      - Waits for every gRPC listener, compares the members with the inventory, checks that all nodes have the same leader,
        and writes and reads through every node, with grpcurl and redis-cli. When a password is set, every node
        must refuse a client without it. With C(elastickv_verify_host), all writes go to the first node.
    options:
      elastickv_verify_host:
        type: str
        description: >-
          Host on which the two programs are executed, such as C(localhost) for the controller. When it is empty, they run in the
          containers of the nodes. That is the default, unless one of their paths names a file on the controller.
      elastickv_verify_grpcurl:
        type: str
        default: grpcurl
        description: Path of the program grpcurl.
      elastickv_verify_redis_cli:
        type: str
        default: redis-cli
        description: Path of the program redis-cli.
      elastickv_verify_key:
        type: str
        default: elastickv:health
        description: Key that is written and read. It expires after five minutes.
