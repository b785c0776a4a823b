---
galaxy_info:
  role_name: elastickv_report
  namespace: elastickv
  author: The Elastickv authors
  description: Show the status of the cluster
  license: Apache-2.0
  min_ansible_version: "2.17"
  platforms:
    - name: Debian
      versions: [bookworm, trixie]
dependencies: [{role: elastickv.cluster.elastickv}]
