---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_image_differences
  author: The Elastickv authors
  short_description: Return why the images of the machines cannot run one cluster
  description:
    - Return why the images of the machines cannot run one cluster.
  positional: _input, name
  options:
    _input:
      description: C(facts) in the description.
      type: raw
      required: true
    name:
      description: C(name) in the description.
      type: str
      required: true
EXAMPLES: |
  result: >-
    {{ facts | elastickv.cluster.elastickv_image_differences(name) }}
RETURN:
  _value:
    description: See the description.
    type: list
