---
# This machine uses containerd's image store, as new installations of Docker 29 do. It has other IDs for the same images.
elastickv_docker_engine_options:
  live-restore: true
  features: {containerd-snapshotter: true}
