---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_image_problems
  author: The Elastickv authors
  short_description: Return why the image cannot be delivered, before anything is copied
  description:
    - Return why the image cannot be delivered, before anything is copied.
  options:
    _input:
      description: The input, C(facts), is a dictionary of dictionaries.
      type: dict
      required: true
EXAMPLES: |
  result: >-
    {{ facts | elastickv.cluster.elastickv_image_problems }}
RETURN:
  _value:
    description: A list of strings.
    type: list
