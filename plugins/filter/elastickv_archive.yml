---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_archive
  author: The Elastickv authors
  short_description: Return the absolute C(path) of the archive, and the C(sha256) that it should have
  description:
    - Return the absolute C(path) of the archive, and the C(sha256) that it should have.
  options:
    _input:
      description: The input, C(path), is a string.
      type: str
      required: true
EXAMPLES: |
  result: >-
    {{ path | elastickv.cluster.elastickv_archive }}
RETURN:
  _value:
    description: A dictionary of strings.
    type: dict
