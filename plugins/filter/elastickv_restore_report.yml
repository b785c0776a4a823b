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
      description: The input, C(record), is a dictionary.
      type: dict
      required: true
    excluded:
      description: A list of strings.
      type: list
      required: true
    config_path:
      description: A string.
      type: str
      required: true
    own_backups:
      description: True or false.
      type: bool
      default: true
EXAMPLES: |
  result: >-
    {{ record | elastickv.cluster.elastickv_restore_report(excluded, config_path) }}
RETURN:
  _value:
    description: A list of strings.
    type: list
