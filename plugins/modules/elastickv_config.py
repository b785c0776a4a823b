#!/usr/bin/python
# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
# ruff: noqa: E402 - Ansible wants the documentation before the imports
"""See DOCUMENTATION."""

from __future__ import annotations

DOCUMENTATION = r"""
module: elastickv_config
short_description: Set a Redis parameter of an Elastickv cluster
description:
  - Sends C(CONFIG SET) to one node, unless C(CONFIG GET) shows the value already.
  - A parameter such as C(json-and-search) applies to the whole cluster, and survives restarts.
  - In check mode, a node that cannot be asked is only a warning, because its password or TLS may be about to change.
options:
  name:
    description: Name of the parameter.
    type: str
    required: true
  value:
    description: Its value, in the form in which C(CONFIG GET) shows it. Put V(yes) and V(no) in quotes.
    type: str
    required: true
  login_host:
    description: Address of any node.
    type: str
    default: localhost
  login_port:
    description: Redis port.
    type: int
    default: 6379
  login_user:
    description: A user who may run C(CONFIG GET) and C(CONFIG SET).
    type: str
    default: default
  login_password:
    description: The password of this user.
    type: str
extends_documentation_fragment: [elastickv.cluster.redis_tls]
author: The Elastickv authors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Turn on JSON
  elastickv.cluster.elastickv_config:
    name: json-and-search
    value: "yes"
    login_host: 10.0.0.11
    login_password: "{{ vault_elastickv_redis_password }}"
  run_once: true
"""

RETURN = r"""
previous: {description: The value before., type: str, returned: if the node could be asked}
"""

from typing import Any

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_redis import (
    LOGIN_OPTIONS,
    TLS_OPTIONS,
    Redis,
    RedisError,
    tls_of,
)


def apply(p: dict[str, Any], check_mode: bool) -> str:
    """Return the value before. Raises OSError, RedisError and LookupError."""
    with Redis(p["login_host"], p["login_port"], tls_of(p)) as redis:
        if p["login_password"]:
            redis.call("AUTH", p["login_user"], p["login_password"])
        found = redis.call("CONFIG", "GET", p["name"])
        if not isinstance(found, list) or len(found) != 2:
            raise LookupError(f"the node has no parameter {p['name']}")
        if found[1] != p["value"] and not check_mode:
            redis.call("CONFIG", "SET", p["name"], p["value"])
        return str(found[1])


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "name": {"type": "str", "required": True},
            "value": {"type": "str", "required": True},
            **LOGIN_OPTIONS,
            **TLS_OPTIONS,
        },
        supports_check_mode=True,
    )
    p = module.params
    try:
        previous = apply(p, module.check_mode)
    except (OSError, RedisError, LookupError) as error:
        text = f"{p['login_host']}:{p['login_port']}: {error}"
        if isinstance(error, LookupError) or not module.check_mode:
            module.fail_json(msg=text)
        module.warn(f"it is not known whether {p['name']} would change: {text}")
        module.exit_json(changed=False)
    diff = {"before": f"{p['name']} {previous}\n", "after": f"{p['name']} {p['value']}\n"}
    module.exit_json(changed=previous != p["value"], previous=previous, diff=diff)


if __name__ == "__main__":
    main()
