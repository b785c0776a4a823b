---
galaxy_info:
  role_name: elastickv_cleanup
  namespace: elastickv
  author: The Elastickv authors
  description: Remove the containers of a cluster, and its data on request
  license: Apache-2.0
  min_ansible_version: "2.17"
  platforms:
    - name: Debian
      versions: [bookworm, trixie]
dependencies: [{role: elastickv.cluster.elastickv}]
