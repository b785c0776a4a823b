---
argument_specs:
  main:
    short_description: Start and update the containers of the nodes
    description:
      - Determines the state of all nodes, starts the missing ones, and waits until the cluster is
        healthy. Then it replaces containers with changed settings one at a time, the leader last.
      - The first node has the bootstrap flags only until the cluster is healthy for the first time.
    options:
      elastickv_node_environment:
        type: dict
        default: {}
        description: Environment variables of the container. Secrets are refused, because C(docker inspect) shows them.
      elastickv_node_nofile:
        type: int
        default: 0
        description: Limit for open files in the container. V(0) uses the default of the Docker engine.
      elastickv_node_memory:
        type: str
        default: ""
        description: Memory limit of the container, such as V(2g). Empty is no limit.
  settings:
    short_description: Apply the settings that the running cluster stores
    options: {}
  defrag:
    short_description: Return the space of deleted data to the file systems
    description: Runs C(elastickv defrag) for the nodes of the play, while clients use the cluster.
    options:
      elastickv_node_defrag_rewrite:
        type: bool
        default: false
        description: Write all records anew, compressed and in full pages. This takes longer, and skips no node.
  maintain:
    short_description: Run tasks of the operator on one machine after the other
    description:
      - Before each machine, the role waits until the cluster is healthy and transfers the leadership to another node. Afterwards
        it starts the node, if necessary, and waits until it has caught up.
      - The role does the same for the nodes of other clusters on the machine, and at the end spreads all leaders over the machines.
    options:
      elastickv_maintain_tasks:
        type: path
        required: true
        description: File with the tasks, for example updates of packages and M(ansible.builtin.reboot).
  spread:
    short_description: Transfer the leadership to the machine on which the fewest other clusters have their leaders
    description: It needs the result of the entry point C(gather) of the role elastickv.
    options: {}
  preflight:
    short_description: Determine the state of all nodes, and fail if it is not safe to start nodes
    options: {}
  check:
    short_description: Let the program check the flags and the environment
    options: {}
  begin:
    short_description: Start new nodes
    options:
      _elastickv_node_bootstrap: {type: bool, description: Whether the node gets the bootstrap flags.}
      _elastickv_node_tls: {type: raw, description: "The value of --tls. By default, one that fits the running nodes."}
  mark:
    short_description: Write the marker with the cluster's ID
    options:
      _elastickv_node_cluster_id: {type: str, required: true, description: The ID.}
  resume:
    short_description: Start the existing container
    options: {}
  stop:
    short_description: Stop the container
    description: It needs the result of the entry point C(status) of the role elastickv.
    options: {}
  rotate:
    short_description: Apply the passwords and access keys of the inventory
    options: {}
  process_start:
    short_description: Start the node as a process on the controller
    options: {}
  process_stop:
    short_description: Stop the node that is a process
    options: {}
