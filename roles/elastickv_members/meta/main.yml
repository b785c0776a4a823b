---
galaxy_info:
  role_name: elastickv_members
  namespace: elastickv
  author: The Elastickv authors
  description: Add, replace and remove members of a running cluster
  license: Apache-2.0
  min_ansible_version: "2.17"
  platforms:
    - name: Debian
      versions: [bookworm, trixie]
dependencies: [{role: elastickv.cluster.elastickv}]
