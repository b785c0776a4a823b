---
argument_specs:
  main:
    short_description: Test the cluster while nodes are stopped
    description:
      - The clients of the role elastickv_proof read and write while nodes are stopped and started again. Their limits apply
        only if they are set on the command line. The nodes are started again even after an error.
    options:
      elastickv_drill_stop:
        type: list
        elements: str
        default: []
        description: Hosts to stop. By default the last voters of the inventory, as many as the cluster tolerates.
      elastickv_drill_zone:
        type: str
        default: ""
        description: Stop all hosts with this C(elastickv_zone) instead.
      elastickv_drill_beyond_quorum:
        type: bool
        default: false
        description: Allow to stop so many nodes that there is no quorum, and check that writes are refused then.
      elastickv_drill_seconds:
        type: int
        default: 10
        description: How long the nodes are stopped.
      elastickv_drill_before_seconds:
        type: int
        default: 5
        description: How long the clients run before the nodes are stopped and after the cluster is healthy again.
      elastickv_drill_alert:
        type: str
        default: ""
        description: >-
          An alert that the drill must raise, for example C(ElastickvNodeDown). The nodes stay stopped until Prometheus on the first host of
          the group C(elastickv_monitoring) raises it, for at most 5 minutes, and until Alertmanager has tried to send it. The drill warns
          if Alertmanager has sent nothing, and ends when the alert has cleared. If empty, the drill does not ask Prometheus.
      elastickv_drill_report_path:
        type: path
        description: >-
          Directory on the controller for the reports. The default is C(build/drills) in the current directory, or
          C(build/drills-NAME) for a cluster with a name.
