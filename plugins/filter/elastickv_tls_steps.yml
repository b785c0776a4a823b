---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_tls_steps
  author: The Elastickv authors
  short_description: Return elastickv_tls_plan for the results of docker_container_info in C(__elastickv_container)
  description:
    - Return elastickv_tls_plan for the results of docker_container_info in C(__elastickv_container).
  positional: _input, hostvars, wanted
  options:
    _input:
      description: The input, C(hosts), is a list of strings.
      type: list
      required: true
    hostvars:
      description: A dictionary.
      type: dict
      required: true
    wanted:
      description: A string.
      type: str
      required: true
EXAMPLES: |
  result: >-
    {{ hosts | elastickv.cluster.elastickv_tls_steps(hostvars, wanted) }}
RETURN:
  _value:
    description: A list of dictionaries of strings.
    type: list
