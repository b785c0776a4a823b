---
# `make docs` writes this file from the docstring of the filter.
DOCUMENTATION:
  name: elastickv_sources
  author: The Elastickv authors
  short_description: Choose the newest data, or say in C(refusal) why the cluster must not be recovered
  description:
    - Choose the newest data, or say in C(refusal) why the cluster must not be recovered. C(table) shows all data.
    - The four names are those of the variables with the results of C(elastickv inspect --json), C(elastickv_host), C(elastickv
      restore --list --json) and C(elastickv-backup list). With a C(request), it also has to confirm the choice. C(began)
      is when the playbook began. C(learners) are the IDs of the members that did not vote according to the running nodes.
      They only count with an image whose C(inspect) does not name them.
  positional: _input, hostvars, inspected, checked, archived, listed, request, began, learners
  options:
    _input:
      description: The input, C(hosts), is a list of strings.
      type: list
      required: true
    hostvars:
      description: A dictionary.
      type: dict
      required: true
    inspected:
      description: A string.
      type: str
      required: true
    checked:
      description: A string.
      type: str
      required: true
    archived:
      description: A string.
      type: str
      default: ''
    listed:
      description: A string.
      type: str
      default: ''
    request:
      description: A dictionary, or none.
      type: raw
    began:
      description: A number.
      type: float
    learners:
      description: A list of strings.
      type: list
      default: []
EXAMPLES: |
  result: >-
    {{ hosts | elastickv.cluster.elastickv_sources(hostvars, inspected, checked) }}
RETURN:
  _value:
    description: A dictionary.
    type: dict
