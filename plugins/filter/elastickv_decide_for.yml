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
      description: C(nodes) in the description.
      type: list
      required: true
    facts:
      description: C(facts) in the description.
      type: dict
      required: true
    status:
      description: C(status) in the description.
      type: dict
      required: true
    scale:
      description: C(scale) in the description.
      type: bool
      required: true
    replace:
      description: C(replace) in the description.
      type: raw
      required: true
    restore_step:
      description: C(restore_step) in the description.
      type: str
EXAMPLES: |
  result: >-
    {{ nodes | elastickv.cluster.elastickv_decide_for(facts, status, scale, replace) }}
RETURN:
  _value:
    description: See the description.
    type: dict
