---
galaxy_info:
  role_name: elastickv_monitoring
  namespace: elastickv
  author: The Elastickv authors
  description: Let Prometheus monitor the cluster and raise alerts
  license: Apache-2.0
  min_ansible_version: "2.17"
  platforms:
    - name: Debian
      versions: [bookworm, trixie]
dependencies: []
