---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_secret_findings
  author: The Elastickv authors
  short_description: Return the C(problems) and the C(warnings) of all secrets of the present host
  description:
    - Return the C(problems) and the C(warnings) of all secrets of the present host.
  options:
    _input:
      description: The input, C(host), is a string.
      type: str
      required: true
EXAMPLES: |
  result: >-
    {{ host | elastickv.cluster.elastickv_secret_findings }}
RETURN:
  _value:
    description: A dictionary of lists of strings.
    type: dict
