---
galaxy_info:
  role_name: elastickv
  namespace: elastickv
  author: The Elastickv authors
  description: Settings that several roles share, and the status of the cluster
  license: Apache-2.0
  min_ansible_version: "2.17"
  platforms:
    - name: Debian
      versions: [bookworm, trixie]
dependencies: []
