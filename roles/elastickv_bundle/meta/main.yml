---
galaxy_info:
  role_name: elastickv_bundle
  namespace: elastickv
  author: The Elastickv authors
  description: Collect logs and settings for a support request
  license: Apache-2.0
  min_ansible_version: "2.17"
  platforms:
    - name: Debian
      versions: [bookworm, trixie]
dependencies: [{role: elastickv.cluster.elastickv}]
