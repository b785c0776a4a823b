---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_variable_problems
  author: The Elastickv authors
  short_description: Return the mistakes in the variables of the present host
  description:
    - Return the mistakes in the variables of the present host. C(used) are the names of those that are set.
  positional: _input, old_names
  options:
    _input:
      description: The input, C(used), is a list of strings.
      type: list
      required: true
    old_names:
      description: A list of strings.
      type: list
      required: true
EXAMPLES: |
  result: >-
    {{ used | elastickv.cluster.elastickv_variable_problems(old_names) }}
RETURN:
  _value:
    description: A list of strings.
    type: list
