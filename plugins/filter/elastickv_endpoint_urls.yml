---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_endpoint_urls
  author: The Elastickv authors
  short_description: Return the URLs for applications, once for all hosts that have the same
  description:
    - Return the URLs for applications, once for all hosts that have the same. They contain no password.
  positional: _input, groups, hostvars
  options:
    _input:
      description: The input, C(hosts), is a list of strings.
      type: list
      required: true
    groups:
      description: A dictionary of lists of strings.
      type: dict
      required: true
    hostvars:
      description: A dictionary.
      type: dict
      required: true
EXAMPLES: |
  result: >-
    {{ hosts | elastickv.cluster.elastickv_endpoint_urls(groups, hostvars) }}
RETURN:
  _value:
    description: A list of strings.
    type: list
