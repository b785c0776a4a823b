---
galaxy_info:
  role_name: elastickv_preflight
  namespace: elastickv
  author: The Elastickv authors
  description: Check the inventory and the hosts
  license: Apache-2.0
  min_ansible_version: "2.17"
  platforms:
    - name: Debian
      versions: [bookworm, trixie]
dependencies: [{role: elastickv.cluster.elastickv}]
