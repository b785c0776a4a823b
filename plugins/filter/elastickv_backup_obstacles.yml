---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_backup_obstacles
  author: The Elastickv authors
  short_description: Return why no new cluster may be created, and the choices
  description:
    - Return why no new cluster may be created, and the choices; nothing if the archive and the repository are free.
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
    {{ archive | elastickv.cluster.elastickv_backup_obstacles(repository) }}
RETURN:
  _value:
    description: A list of strings.
    type: list
