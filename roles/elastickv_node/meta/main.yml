---
galaxy_info:
  role_name: elastickv_node
  namespace: elastickv
  author: The Elastickv authors
  description: Start and update the containers of the nodes
  license: Apache-2.0
  min_ansible_version: "2.17"
  platforms:
    - name: Debian
      versions: [bookworm, trixie]
dependencies: [{role: elastickv.cluster.elastickv}]
