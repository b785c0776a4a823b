---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_valid_credentials
  author: The Elastickv authors
  short_description: Say which credentials are valid and what to do next
  description:
    - Say which credentials are valid and what to do next. C(previous) is the number of previous Redis passwords, and C(excluded)
      are the hosts that were not changed.
  positional: _input, has_password, previous, excluded
  options:
    _input:
      description: The input, C(keys), is a list of strings.
      type: list
      required: true
    has_password:
      description: True or false.
      type: bool
      required: true
    previous:
      description: A whole number.
      type: int
      required: true
    excluded:
      description: A list of strings.
      type: list
      required: true
EXAMPLES: |
  result: >-
    {{ keys | elastickv.cluster.elastickv_valid_credentials(has_password, previous, excluded) }}
RETURN:
  _value:
    description: A list of strings.
    type: list
