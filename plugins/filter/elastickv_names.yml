---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_names
  author: The Elastickv authors
  short_description: Return the entries of a list, or of a text with commas, as C(-e name=n1,n2) and INI files pass them
  description:
    - Return the entries of a list, or of a text with commas, as C(-e name=n1,n2) and INI files pass them.
  options:
    _input:
      description: The input, C(text), is a value of any type.
      type: raw
      required: true
EXAMPLES: |
  result: >-
    {{ text | elastickv.cluster.elastickv_names }}
RETURN:
  _value:
    description: A list of strings.
    type: list
