---
argument_specs:
  main:
    short_description: Add new nodes to a running cluster, and replace those that have lost their data
    description:
      - Adds one node after the other, as playbooks/site.yml has decided. A node first receives the data and votes as soon as
        it has caught up.
      - A node that has lost its data is removed and added again. What is left of its data is moved to the directory
        C(aside-<time>) in its data directory.
      - Then the members whose C(elastickv_learner) has changed are promoted, and after them the others demoted, the leader last.
    options:
      elastickv_members_join_seconds:
        type: int
        default: 0
        description: How many seconds a node may take to receive the data. With 0, it may take as long as it makes progress.
  first_learners:
    short_description: Add the learners of the inventory during the first deployment
    options: {}
  remove:
    short_description: Remove the members in elastickv_remove
    description:
      - Stops the node if its host can be reached. The data on the host is kept.
      - Fails without a change when the remaining members would not have a quorum.
    options: {}
