---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_running
  author: The Elastickv authors
  short_description: Return the hosts whose nodes run, with the command that runs elastickv there
  description:
    - Return the hosts whose nodes run, with the command that runs elastickv there. Healthy nodes come first, and with C(healthy)
      there are no others.
    - C(__elastickv_own) has the result of docker_container_info, for hosts that --limit excludes in C(excluded).
  positional: _input, hostvars, excluded
  options:
    _input:
      description: The input, C(nodes), is a list of dictionaries.
      type: list
      required: true
    hostvars:
      description: A dictionary.
      type: dict
      required: true
    excluded:
      description: A list of dictionaries.
      type: list
      default: []
    healthy:
      description: True or false.
      type: bool
      default: false
EXAMPLES: |
  result: >-
    {{ nodes | elastickv.cluster.elastickv_running(hostvars) }}
RETURN:
  _value:
    description: A list of dictionaries.
    type: list
