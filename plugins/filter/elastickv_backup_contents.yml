---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_backup_contents
  author: The Elastickv authors
  short_description: Return a line for each cluster that has data in the archive or the repository, and for each error
  description:
    - Return a line for each cluster that has data in the archive or the repository, and for each error.
  positional: _input, repository
  options:
    _input:
      description: The input, C(archive), is a dictionary.
      type: dict
      required: true
    repository:
      description: A dictionary.
      type: dict
      required: true
EXAMPLES: |
  result: >-
    {{ archive | elastickv.cluster.elastickv_backup_contents(repository) }}
RETURN:
  _value:
    description: A list of strings.
    type: list
