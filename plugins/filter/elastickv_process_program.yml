---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_process_program
  author: The Elastickv authors
  short_description: Return the command that runs elastickv with the credentials of a node that is a process on the controller
  description:
    - Return the command that runs elastickv with the credentials of a node that is a process on the controller.
  positional: _input, tls
  options:
    _input:
      description: The input, C(node), is a dictionary.
      type: dict
      required: true
    tls:
      description: A string.
      type: str
      required: true
EXAMPLES: |
  result: >-
    {{ node | elastickv.cluster.elastickv_process_program(tls) }}
RETURN:
  _value:
    description: A list of strings.
    type: list
