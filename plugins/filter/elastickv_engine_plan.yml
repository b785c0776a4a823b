---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_engine_plan
  author: The Elastickv authors
  short_description: Return the C(packages) to install, the text of new C(options) for daemon.json, and whether to C(start)
    Docker
  description:
    - Return the C(packages) to install, the text of new C(options) for daemon.json, and whether to C(start) Docker.
  options:
    _input:
      description: The input, C(seen), is a dictionary.
      type: dict
      required: true
EXAMPLES: |
  result: >-
    {{ seen | elastickv.cluster.elastickv_engine_plan }}
RETURN:
  _value:
    description: A dictionary.
    type: dict
