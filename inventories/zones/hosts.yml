---
# Three voters in three zones of the main site, and three learners in a standby site (docs/zones.md).
elastickv:
  vars:
    # The standby site only leads when its nodes vote.
    elastickv_leader_zones: [a, b, c, standby]
  children:
    # To move the voters to the other site, swap the values of elastickv_learner, and run scale.yml.
    main_site:
      vars: {elastickv_learner: false}
      hosts:
        n1: {ansible_host: 10.0.0.11, elastickv_zone: a}
        n2: {ansible_host: 10.0.0.12, elastickv_zone: b}
        n3: {ansible_host: 10.0.0.13, elastickv_zone: c}
    standby_site:
      vars: {elastickv_learner: true, elastickv_zone: standby}
      hosts:
        n4: {ansible_host: 10.1.0.11}
        n5: {ansible_host: 10.1.0.12}
        n6: {ansible_host: 10.1.0.13}
