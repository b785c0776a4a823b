---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_grouped
  author: The Elastickv authors
  short_description: Show a problem that several hosts have in one line
  description:
    - Show a problem that several hosts have in one line. Each text begins with its host and a colon.
  options:
    _input:
      description: The input, C(texts), is a list of strings.
      type: list
      required: true
EXAMPLES: |
  result: >-
    {{ texts | elastickv.cluster.elastickv_grouped }}
RETURN:
  _value:
    description: A list of strings.
    type: list
