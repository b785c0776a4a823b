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
      description: C(path) in the description.
      type: str
      required: true
EXAMPLES: |
  result: >-
    {{ path | elastickv.cluster.elastickv_archive }}
RETURN:
  _value:
    description: See the description.
    type: dict
