---
galaxy_info:
  role_name: elastickv_undo
  namespace: elastickv
  author: The Elastickv authors
  description: Bring keys or a table of an earlier time back into the running cluster
  license: Apache-2.0
  min_ansible_version: "2.17"
  platforms:
    - name: Debian
      versions: [bookworm, trixie]
dependencies: [{role: elastickv.cluster.elastickv}]
