---
galaxy_info:
  role_name: elastickv_endpoint
  namespace: elastickv
  author: The Elastickv authors
  description: Give clients one address for the cluster
  license: Apache-2.0
  min_ansible_version: "2.17"
  platforms:
    - name: Debian
      versions: [bookworm, trixie]
dependencies: []
