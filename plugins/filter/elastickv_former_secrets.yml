---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_former_secrets
  author: The Elastickv authors
  short_description: Return the C(passwords) and C(access_keys) that were in the files C(before), and are not any more
  description:
    - Return the C(passwords) and C(access_keys) that were in the files C(before), and are not any more.
  positional: _input, files
  options:
    _input:
      description: The input, C(before), is a dictionary of strings.
      type: dict
      required: true
    files:
      description: A dictionary of strings.
      type: dict
      required: true
EXAMPLES: |
  result: >-
    {{ before | elastickv.cluster.elastickv_former_secrets(files) }}
RETURN:
  _value:
    description: A dictionary.
    type: dict
