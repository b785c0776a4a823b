---
galaxy_info:
  role_name: elastickv_docker_engine
  namespace: elastickv
  author: The Elastickv authors
  description: Install and start the Docker engine
  license: Apache-2.0
  min_ansible_version: "2.17"
  platforms:
    - name: Debian
      versions: [bookworm, trixie]
dependencies: [{role: elastickv.cluster.elastickv}]
