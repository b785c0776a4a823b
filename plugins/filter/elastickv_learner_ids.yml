---
DOCUMENTATION:
  name: elastickv_learner_ids
  author: The Elastickv authors
  short_description: List the learners of a running cluster
  description:
    - Finds the members that have no vote at present, whatever the inventory says.
  options:
    _input:
      description: The registered result of the module M(elastickv.cluster.elastickv_info).
      type: dict
      required: true
EXAMPLES: |
  # n2
  learners: >-
    {{ info | elastickv.cluster.elastickv_learner_ids | join(',') }}
RETURN:
  _value:
    description:
      - The node IDs of the learners.
    type: list
