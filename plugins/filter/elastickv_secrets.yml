---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_secrets
  author: The Elastickv authors
  short_description: Return the text of the C(files) with secrets by their paths in this directory, the Redis C(passwords),
    and the text of a file for clients, C(passwords_oldest_first)
  description:
    - Return the text of the C(files) with secrets by their paths in this directory, the Redis C(passwords), and the text
      of a file for clients, C(passwords_oldest_first).
  options:
    _input:
      description: The input, C(directory), is a string.
      type: str
      required: true
EXAMPLES: |
  result: >-
    {{ directory | elastickv.cluster.elastickv_secrets }}
RETURN:
  _value:
    description: A dictionary.
    type: dict
