---
galaxy_info:
  role_name: elastickv_rejoin
  namespace: elastickv
  author: The Elastickv authors
  description: Add or replace one node (old name)
  license: Apache-2.0
  min_ansible_version: "2.17"
  platforms:
    - name: Debian
      versions: [bookworm, trixie]
dependencies: [{role: elastickv.cluster.elastickv}]
