---
argument_specs:
  main:
    short_description: Start clients that measure what a change of the cluster does to them
    description:
      - C(elastickv drill) reads and writes in the cluster until the task file C(finish) ends it. Its clients repeat a request
        once, at another node, if it certainly had no effect, as good client libraries do.
      - It runs on the controller if the program is installed there and reaches the cluster. It then also ends when the playbook
        ends with an error. Otherwise it runs in a container of the nodes' image on one of the hosts.
    options:
      elastickv_proof_max_failed:
        type: int
        default: 0
        description: How many requests may fail. -1 is no limit.
      elastickv_proof_max_unknown:
        type: int
        default: 0
        description: How many writes may have an unknown outcome, because the reply was lost. -1 is no limit.
      elastickv_proof_max_write_seconds:
        type: float
        default: 3
        description: For how many seconds no write may succeed. 0 is no limit.
      elastickv_proof_max_read_seconds:
        type: float
        default: 3
        description: For how many seconds no read may succeed. 0 is no limit.
      elastickv_proof_transactions:
        type: bool
        default: true
        description: >-
          Whether clients also run transactions, to find half transactions and lost updates.
      elastickv_proof_title:
        type: str
        default: Change of the cluster
        description: Title of the report.
      elastickv_proof_seconds:
        type: int
        default: 3
        description: How long the clients run before the first and after the last change.
      elastickv_proof_pause_ms:
        type: int
        default: 50
        description: Mean pause of a client between two requests, in milliseconds. With a longer pause, the load is lower, and interruptions appear longer.
      elastickv_proof_report_path:
        type: path
        description: >-
          Directory on the controller for the reports. The default is C(build/proofs) in the current directory, or
          C(build/proofs-NAME) for a cluster with a name.
      elastickv_proof_program:
        type: str
        description: Path of the program elastickv on the controller. The default is in the directory of Ansible's Python.
      elastickv_proof_endpoint:
        type: bool
        default: false
        description: >-
          The clients use the first Redis port of the endpoint (group C(elastickv_endpoint)) instead of the nodes, also in a drill. An
          endpoint on localhost must be on the controller, or on C(elastickv_proof_host).
      elastickv_proof_host:
        type: str
        description:
          - Host on which the clients run if they cannot run on the controller. The playbook must not restart this
            host or its Docker engine, but it may replace the node on it. The default is a host whose node runs.
            Like any client, this host must reach the Redis port of every node.
      elastickv_proof_most_seconds:
        type: int
        default: 7200
        description: The clients end after this time if the playbook was killed.
  event:
    short_description: Record an event, which the report shows
    options:
      elastickv_proof_event:
        type: str
        required: true
        description: Description of the event.
      elastickv_proof_event_kind:
        type: str
        choices: [fault, repair, note]
        default: note
        description: Kind of the event.
  finish:
    short_description: End the clients, show the results, and fail if a limit was exceeded
    options: {}
