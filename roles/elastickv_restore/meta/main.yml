---
galaxy_info:
  role_name: elastickv_restore
  namespace: elastickv
  author: The Elastickv authors
  description: Replace the data of a cluster by a backup, or continue a cluster that has lost its quorum
  license: Apache-2.0
  min_ansible_version: "2.17"
  platforms:
    - name: Debian
      versions: [bookworm, trixie]
dependencies: [{role: elastickv.cluster.elastickv}]
