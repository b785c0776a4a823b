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
      description: C(used) in the description.
      type: list
      required: true
    advice:
      description: C(advice) in the description.
      type: dict
      required: true
EXAMPLES: |
  result: >-
    {{ used | elastickv.cluster.elastickv_old_names(advice) }}
RETURN:
  _value:
    description: See the description.
    type: list
