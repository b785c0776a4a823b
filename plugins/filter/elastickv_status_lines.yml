---
DOCUMENTATION:
  name: elastickv_status_lines
  author: The Elastickv authors
  short_description: Format the status of a cluster for people
  description:
    - Adds the containers that do not work, and any unfinished restore, to the output of C(elastickv status).
  positional: _input, containers, hosts, facts
  options:
    _input:
      description: The value C(lines) of the module M(elastickv.cluster.elastickv_info), or an empty list if no node runs.
      type: list
      required: true
    containers:
      description: The state of each container by node ID, such as C(running) or C(exited).
      type: dict
      required: true
    hosts:
      description: Results of the module M(elastickv.cluster.elastickv_host), which supply the cluster ID if no node runs.
      type: list
    facts:
      description: The same results by host name, which show whether a restore is unfinished.
      type: dict
EXAMPLES: |
  # n2: exited
  last_line: >-
    {{ info.lines | elastickv.cluster.elastickv_status_lines({'n1': 'running', 'n2': 'exited'}) | last }}
RETURN:
  _value:
    description:
      - The lines to show. Their wording may change in any release.
    type: list
