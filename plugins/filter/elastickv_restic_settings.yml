---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_restic_settings
  author: The Elastickv authors
  short_description: Return the option C(settings) of the module elastickv_restic for the present host
  description:
    - Return the option C(settings) of the module elastickv_restic for the present host.
  options:
    _input:
      description: The input, C(host), is a string.
      type: str
      required: true
EXAMPLES: |
  result: >-
    {{ host | elastickv.cluster.elastickv_restic_settings }}
RETURN:
  _value:
    description: A dictionary.
    type: dict
