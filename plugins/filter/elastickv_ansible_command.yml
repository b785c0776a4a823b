---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_ansible_command
  author: The Elastickv authors
  short_description: Return the beginning of a command that runs a playbook as this one was run, from any directory
  description:
    - Return the beginning of a command that runs a playbook as this one was run, from any directory.
  options:
    _input:
      description: The input, C(inventories), is a list of strings.
      type: list
      required: true
EXAMPLES: |
  result: >-
    {{ inventories | elastickv.cluster.elastickv_ansible_command }}
RETURN:
  _value:
    description: A string.
    type: str
