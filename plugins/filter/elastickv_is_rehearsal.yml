---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_is_rehearsal
  author: The Elastickv authors
  short_description: Report whether the hosts have a rehearsed copy of another cluster, whose backups they must not touch
  description:
    - Report whether the hosts have a rehearsed copy of another cluster, whose backups they must not touch.
  options:
    _input:
      description: The input, C(facts), is a dictionary.
      type: dict
      required: true
EXAMPLES: |
  result: >-
    {{ facts | elastickv.cluster.elastickv_is_rehearsal }}
RETURN:
  _value:
    description: True or false.
    type: bool
