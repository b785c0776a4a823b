---
namespace: elastickv
name: cluster
version: 0.8.0
readme: playbooks/README.md
authors: [The Elastickv authors]
description: Deploys, changes and tests fault-tolerant Elastickv clusters
license: [Apache-2.0]
tags: [database, redis, dynamodb, raft, cluster]
dependencies:
  community.crypto: ">=2.15.0"
  community.docker: ">=4.0.0"
# The collection contains what Ansible needs, and the documentation (tests/ansible/test_collection.py).
build_ignore:
  - .*
  - "*.egg-info"
  - "*.lock"
  - __pycache__
  - Makefile
  - ansible.cfg
  - build
  - data
  - dist
  - inventories/*/authority*
  - inventories/*/vault.yml
  - inventories/mine
  - performance*
  - elastickv
  - images
  - molecule
  - nodes
  - proto
  - pyproject.toml
  - release
  - setup.py
  - site.yml
  - tests
  - zensical.toml
