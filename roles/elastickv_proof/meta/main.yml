---
galaxy_info:
  role_name: elastickv_proof
  namespace: elastickv
  author: The Elastickv authors
  description: Measure what a change of the cluster does to its clients
  license: Apache-2.0
  min_ansible_version: "2.17"
  platforms:
    - name: Debian
      versions: [bookworm, trixie]
dependencies: [{role: elastickv.cluster.elastickv}]
