---
galaxy_info:
  role_name: elastickv_encryption
  namespace: elastickv
  author: The Elastickv authors
  description: Encrypt the directories of a node
  license: Apache-2.0
  min_ansible_version: "2.17"
  platforms:
    - name: Debian
      versions: [bookworm, trixie]
dependencies: [{role: elastickv.cluster.elastickv}]
