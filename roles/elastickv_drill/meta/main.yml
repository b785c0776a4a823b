---
galaxy_info:
  role_name: elastickv_drill
  namespace: elastickv
  author: The Elastickv authors
  description: Test the cluster while nodes are stopped
  license: Apache-2.0
  min_ansible_version: "2.17"
  platforms:
    - name: Debian
      versions: [bookworm, trixie]
dependencies: [{role: elastickv.cluster.elastickv}]
