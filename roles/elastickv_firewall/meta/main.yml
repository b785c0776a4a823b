---
galaxy_info:
  role_name: elastickv_firewall
  namespace: elastickv
  author: The Elastickv authors
  description: Restrict the access to a node with nftables
  license: Apache-2.0
  min_ansible_version: "2.17"
  platforms:
    - name: Debian
      versions: [bookworm, trixie]
dependencies: [{role: elastickv.cluster.elastickv}]
