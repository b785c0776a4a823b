---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_archive_idle_seconds
  author: The Elastickv authors
  short_description: Return how long it takes until a cluster that still runs, but is idle, has written to the archive again
  description:
    - Return how long it takes until a cluster that still runs, but is idle, has written to the archive again.
  options:
    _input:
      description: The input, C(archive), is a dictionary.
      type: dict
      required: true
EXAMPLES: |
  result: >-
    {{ archive | elastickv.cluster.elastickv_archive_idle_seconds }}
RETURN:
  _value:
    description: A whole number.
    type: int
