---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_old_names
  author: The Elastickv authors
  short_description: Return the old names among the used ones, and warn about each
  description:
    - Return the old names among the used ones, and warn about each. Every callback plugin shows such a warning.
  positional: _input, advice
  options:
    _input:
      description: The input, C(used), is a list of strings.
      type: list
      required: true
    advice:
      description: A dictionary of strings.
      type: dict
      required: true
EXAMPLES: |
  result: >-
    {{ used | elastickv.cluster.elastickv_old_names(advice) }}
RETURN:
  _value:
    description: A list of strings.
    type: list
