---
galaxy_info:
  role_name: elastickv_backup
  namespace: elastickv
  author: The Elastickv authors
  description: Back up the cluster with restic, and verify the backups
  license: Apache-2.0
  min_ansible_version: "2.17"
  platforms:
    - name: Debian
      versions: [bookworm, trixie]
dependencies: [{role: elastickv.cluster.elastickv}]
