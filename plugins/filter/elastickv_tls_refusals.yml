---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_tls_refusals
  author: The Elastickv authors
  short_description: Refuse a plan that would disconnect clients
  description:
    - Refuse a plan that would disconnect clients. The flags are elastickv_tls and elastickv_tls_required.
  positional: _input, tls, required
  options:
    _input:
      description: The input, C(steps), is a list of dictionaries of strings.
      type: list
      required: true
    tls:
      description: True or false.
      type: bool
      required: true
    required:
      description: True or false.
      type: bool
      required: true
EXAMPLES: |
  result: >-
    {{ steps | elastickv.cluster.elastickv_tls_refusals(tls, required) }}
RETURN:
  _value:
    description: A list of strings.
    type: list
