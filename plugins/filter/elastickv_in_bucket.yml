---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_in_bucket
  author: The Elastickv authors
  short_description: Report whether an archive is in object storage, and not in a directory
  description:
    - Report whether an archive is in object storage, and not in a directory.
  options:
    _input:
      description: The input, C(archive), is a value of any type.
      type: raw
      required: true
EXAMPLES: |
  result: >-
    {{ archive | elastickv.cluster.elastickv_in_bucket }}
RETURN:
  _value:
    description: True or false.
    type: bool
