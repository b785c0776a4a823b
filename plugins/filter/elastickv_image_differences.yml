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
      description: The input, C(facts), is a dictionary of dictionaries.
      type: dict
      required: true
    name:
      description: A string.
      type: str
      required: true
EXAMPLES: |
  result: >-
    {{ facts | elastickv.cluster.elastickv_image_differences(name) }}
RETURN:
  _value:
    description: A list of strings.
    type: list
