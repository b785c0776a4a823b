---
argument_specs:
  main:
    short_description: Add or replace the node of elastickv_rejoin_host (old name; use playbooks/scale.yml)
    description:
      - For a node that is new or has lost its data. Its machine must have Docker and the image. The role elastickv_members
        does the work, but only for this host.
    options: {}
