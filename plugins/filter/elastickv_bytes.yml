---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_bytes
  author: The Elastickv authors
  short_description: Read a size as Docker does, such as 2g, 2GB or 2 GiB
  description:
    - Read a size as Docker does, such as 2g, 2GB or 2 GiB. An empty text is 0.
  options:
    _input:
      description: The input, C(text), is a value of any type.
      type: raw
      required: true
EXAMPLES: |
  result: >-
    {{ text | elastickv.cluster.elastickv_bytes }}
RETURN:
  _value:
    description: A whole number.
    type: int
