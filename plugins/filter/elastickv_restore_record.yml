---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_restore_record
  author: The Elastickv authors
  short_description: C(made) is the result of C(elastickv restore) or C(elastickv recover)
  description:
    - C(made) is the result of C(elastickv restore) or C(elastickv recover).
  positional: _input, facts, request, source, began
  options:
    _input:
      description: The input, C(made), is a dictionary.
      type: dict
      required: true
    facts:
      description: A dictionary.
      type: dict
      required: true
    request:
      description: A dictionary.
      type: dict
      required: true
    source:
      description: A dictionary.
      type: dict
      required: true
    began:
      description: A number.
      type: float
      required: true
EXAMPLES: |
  result: >-
    {{ made | elastickv.cluster.elastickv_restore_record(facts, request, source, began) }}
RETURN:
  _value:
    description: A dictionary.
    type: dict
