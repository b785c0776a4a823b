---
elastickv_image: molecule-elastickv:built
elastickv_image_source: archive
elastickv_image_archive: "{{ query('ansible.builtin.fileglob', molecule_project ~ '/build/molecule/image/*.tar.gz') | first }}"

# Prometheus raises and clears an alert in each drill.
elastickv_metrics_address: "{{ ansible_host }}:9090"
elastickv_metrics_token: only-for-molecule
elastickv_firewall_monitoring_networks: ["{{ hostvars['watcher'].ansible_host }}/32"]

# Only the machine `watcher` needs Prometheus.
molecule_kind: docker

# With the default pause, the clients and the nodes use a whole core during a drill, and Ansible waits for the processor.
elastickv_proof_pause_ms: 120
