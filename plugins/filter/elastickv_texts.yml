---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_texts
  author: The Elastickv authors
  short_description: Return the values as a program expects them in flags and in its environment, whatever YAML has made of
    them
  description:
    - Return the values as a program expects them in flags and in its environment, whatever YAML has made of them.
  options:
    _input:
      description: The input, C(values), is a dictionary.
      type: dict
      required: true
EXAMPLES: |
  result: >-
    {{ values | elastickv.cluster.elastickv_texts }}
RETURN:
  _value:
    description: A dictionary of strings.
    type: dict
