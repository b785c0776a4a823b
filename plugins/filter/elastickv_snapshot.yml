---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_snapshot
  author: The Elastickv authors
  short_description: Return the ID of a backup in the result of C(elastickv-backup list)
  description:
    - Return the ID of a backup in the result of C(elastickv-backup list). It gets a new ID when it is verified.
  positional: _input, wanted
  options:
    _input:
      description: The input, C(listed), is a dictionary.
      type: dict
      required: true
    wanted:
      description: A string.
      type: str
      required: true
EXAMPLES: |
  result: >-
    {{ listed | elastickv.cluster.elastickv_snapshot(wanted) }}
RETURN:
  _value:
    description: A string.
    type: str
