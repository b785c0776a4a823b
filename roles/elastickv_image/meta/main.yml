---
galaxy_info:
  role_name: elastickv_image
  namespace: elastickv
  author: The Elastickv authors
  description: Deliver the container image to every machine
  license: Apache-2.0
  min_ansible_version: "2.17"
  platforms:
    - name: Debian
      versions: [bookworm, trixie]
dependencies: [{role: elastickv.cluster.elastickv}]
