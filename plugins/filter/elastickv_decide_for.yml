---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_decide_for
  author: The Elastickv authors
  short_description: Decide with the results of elastickv_host (C(facts), by host) and of elastickv_info, and add C(lines)
    to show
  description:
    - Decide with the results of elastickv_host (C(facts), by host) and of elastickv_info, and add C(lines) to show.
    - A host without facts, which --limit excludes, is treated like one that cannot be reached.
  positional: _input, facts, status, scale, replace, restore_step
  options:
    _input:
      description: The input, C(nodes), is a list of dictionaries.
      type: list
      required: true
    facts:
      description: A dictionary.
      type: dict
      required: true
    status:
      description: A dictionary.
      type: dict
      required: true
    scale:
      description: True or false.
      type: bool
      required: true
    replace:
      description: A value of any type.
      type: raw
      required: true
    restore_step:
      description: A string.
      type: str
      default: ''
EXAMPLES: |
  result: >-
    {{ nodes | elastickv.cluster.elastickv_decide_for(facts, status, scale, replace) }}
RETURN:
  _value:
    description: A dictionary.
    type: dict
