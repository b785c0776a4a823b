---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_has_archive
  author: The Elastickv authors
  short_description: Report whether a machine has the image, and has loaded it from the archive with this checksum
  description:
    - Report whether a machine has the image, and has loaded it from the archive with this checksum.
  positional: _input, sha256
  options:
    _input:
      description: The input, C(seen), is a dictionary.
      type: dict
      required: true
    sha256:
      description: A string.
      type: str
      required: true
EXAMPLES: |
  result: >-
    {{ seen | elastickv.cluster.elastickv_has_archive(sha256) }}
RETURN:
  _value:
    description: True or false.
    type: bool
