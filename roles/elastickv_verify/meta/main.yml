---
galaxy_info:
  role_name: elastickv_verify
  namespace: elastickv
  author: The Elastickv authors
  description: Verify the members, and read and write through the nodes
  license: Apache-2.0
  min_ansible_version: "2.17"
  platforms:
    - name: Debian
      versions: [bookworm, trixie]
dependencies: [{role: elastickv.cluster.elastickv}]
