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
      description: C(made) in the description.
      type: dict
      required: true
    facts:
      description: C(facts) in the description.
      type: raw
      required: true
    request:
      description: C(request) in the description.
      type: dict
      required: true
    source:
      description: C(source) in the description.
      type: dict
      required: true
    began:
      description: C(began) in the description.
      type: float
      required: true
EXAMPLES: |
  result: >-
    {{ made | elastickv.cluster.elastickv_restore_record(facts, request, source, began) }}
RETURN:
  _value:
    description: See the description.
    type: raw
