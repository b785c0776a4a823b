---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_restore_report
  author: The Elastickv authors
  short_description: Return the lines that say what a restore has done, and what remains to be done
  description:
    - Return the lines that say what a restore has done, and what remains to be done.
  positional: _input, excluded, config_path, own_backups
  options:
    _input:
      description: C(record) in the description.
      type: dict
      required: true
    excluded:
      description: C(excluded) in the description.
      type: list
      required: true
    config_path:
      description: C(config_path) in the description.
      type: str
      required: true
    own_backups:
      description: C(own_backups) in the description.
      type: bool
EXAMPLES: |
  result: >-
    {{ record | elastickv.cluster.elastickv_restore_report(excluded, config_path) }}
RETURN:
  _value:
    description: See the description.
    type: list
