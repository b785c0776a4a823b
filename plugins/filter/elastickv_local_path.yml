---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_local_path
  author: The Elastickv authors
  short_description: Return an absolute path
  description:
    - Return an absolute path. A relative one is looked for in the current directory, then beside the inventory and the playbook;
      if it exists nowhere, it is in the current directory.
  options:
    _input:
      description: The input, C(path), is a value of any type.
      type: raw
      required: true
EXAMPLES: |
  result: >-
    {{ path | elastickv.cluster.elastickv_local_path }}
RETURN:
  _value:
    description: A string.
    type: str
