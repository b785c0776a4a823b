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
      description: C(hosts) in the description.
      type: list
      required: true
    hostvars:
      description: C(hostvars) in the description.
      type: dict
      required: true
    inspected:
      description: C(inspected) in the description.
      type: str
      required: true
    checked:
      description: C(checked) in the description.
      type: str
      required: true
    archived:
      description: C(archived) in the description.
      type: str
    listed:
      description: C(listed) in the description.
      type: str
    request:
      description: C(request) in the description.
      type: raw
    began:
      description: C(began) in the description.
      type: float
    learners:
      description: C(learners) in the description.
      type: list
EXAMPLES: |
  result: >-
    {{ hosts | elastickv.cluster.elastickv_sources(hostvars, inspected, checked) }}
RETURN:
  _value:
    description: See the description.
    type: dict
