---
argument_specs:
  main:
    short_description: Restrict the access to a node with nftables
    description:
      - The nftables table C(inet elastickv) allows only members and the admin networks to connect to the Raft port, and
        additionally the client networks to the Redis and DynamoDB ports, and the monitoring networks to the port for metrics.
        Other packets to these ports are dropped. Other ports and tables are not affected.
      - A service loads the rules after a reboot, and Docker does not start without them. The rules contain IP addresses, so
        run the playbook again after the address of a member has changed.
      - When the cluster was healthy before, but not with new rules, the previous rules are restored.
      - When C(elastickv_firewall_enabled) is false, the table is removed, if C(elastickv_remove_protection) names V(firewall).
    options:
      elastickv_firewall_enabled:
        type: bool
        default: false
        description: Whether to restrict the access.
      elastickv_firewall_admin_networks:
        type: list
        elements: str
        default: []
        description: Networks from which administrators connect to the ports, for example with C(elastickv status). A drill needs the controller.
      elastickv_firewall_client_networks:
        type: list
        elements: str
        default: []
        description: >-
          Networks that may connect to the Redis and DynamoDB ports. Without TLS, the nodes then show a warning. For this,
          they are restarted one after the other when the first network is added or the last one is removed.
      elastickv_firewall_monitoring_networks:
        type: list
        elements: str
        default: []
        description: >-
          Networks that may connect to the port of C(elastickv_metrics_address), which also has the web console and the health checks, for
          example those of Prometheus and of load balancers.
      elastickv_firewall_gate_seconds:
        type: float
        default: 20
        description: How long to wait for a healthy cluster with new rules before the previous ones are restored.
  remove:
    short_description: Remove the firewall rules and their service
    options: {}
