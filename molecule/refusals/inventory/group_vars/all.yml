---
molecule_scenario: refusals
# First three parts of the addresses: .1 is the controller, .2 the registry, and the nodes start at .11.
molecule_net: 10.213.66
molecule_base: hardened
# When a step runs alone, molecule/run.py first runs these earlier steps.
molecule_needs:
  refusals: [save-state]
  remove-cluster: [save-state]
# Each of them writes a result. verify.yml fails if one is missing.
molecule_drills:
  - no-deployment-to-invalid-hosts
  - no-deployment-without-a-host
  - no-stop-of-the-quorum
  - no-cleanup-of-another-cluster
  - no-images-that-differ
  - no-rejoin-of-a-member
  - no-drill-on-an-unhealthy-cluster
  - no-verify-of-an-unhealthy-cluster
  - no-access-from-outside
  - no-access-from-outside-after-restart
  - no-rules-that-exclude-members
