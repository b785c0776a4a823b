---
argument_specs:
  main:
    short_description: Check the inventory and the hosts
    description:
      - Reports all problems together, each with the host, the value and the remedy. It changes nothing.
    options:
      elastickv_preflight_hosts:
        type: bool
        default: true
        description: Check the hosts, too, not only the inventory.
      elastickv_preflight_clock_seconds:
        type: float
        default: 1.0
        description: How much the clock of a host may differ from the controller's, in seconds.
      elastickv_preflight_disk_bytes:
        type: int
        default: 1073741824
        description: Free disk space that a data directory needs.
      elastickv_preflight_memory_bytes:
        type: int
        default: 402653184
        description: Memory that a host needs.
      elastickv_preflight_fsync_ms:
        type: float
        default: 100
        description: How long a small synchronous write may take (the median of five).
      _elastickv_preflight_image: {type: bool, description: "Whether the image is checked, too."}
