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
      description: C(hosts) in the description.
      type: list
      required: true
    groups:
      description: C(groups) in the description.
      type: raw
      required: true
    hostvars:
      description: C(hostvars) in the description.
      type: raw
      required: true
EXAMPLES: |
  result: >-
    {{ hosts | elastickv.cluster.elastickv_endpoint_urls(groups, hostvars) }}
RETURN:
  _value:
    description: See the description.
    type: list
