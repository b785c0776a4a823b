---
DOCUMENTATION:
  name: elastickv_quorum
  author: The Elastickv authors
  short_description: Calculate the size of a majority
  description:
    - Says how many voters must work for the cluster to answer requests.
  options:
    _input:
      description: The number of voters, without the learners.
      type: int
      required: true
EXAMPLES: |
  # 3
  needed_voters: >-
    {{ 5 | elastickv.cluster.elastickv_quorum }}
RETURN:
  _value:
    description:
      - The smallest number that is more than half of the voters.
    type: int
