#!/usr/bin/python
# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
# ruff: noqa: E402 - Ansible wants the documentation before the imports
"""See DOCUMENTATION."""

from __future__ import annotations

DOCUMENTATION = r"""
module: elastickv_user
short_description: Create, change or remove a Redis user of an Elastickv cluster
description:
  - Users belong to the whole cluster, so the module needs to run only once, with the Redis address of any node.
  - Options that are omitted do not change an existing user. A new user has only the permissions that are given.
  - All changes of a user take effect together. Clients stay connected unless they have subscribed to a channel that the
    user may not access any more, or the user is removed.
options:
  name:
    description: Name of the user. V(default) is the user of clients that only send a password. It cannot be removed.
    type: str
    required: true
    aliases: [user]
  state:
    description: Whether the user should exist.
    type: str
    choices: [present, absent]
    default: present
  passwords:
    description:
      - All valid passwords. To change a password without an outage, list the old one, too, until no client uses it.
      - With an empty list, the user cannot log in.
    type: list
    elements: str
  update_password:
    description: With V(on_create), O(passwords) are only used for a new user.
    type: str
    choices: [always, on_create]
    default: always
  enabled:
    description: Whether clients can log in as this user. New users are enabled by default.
    type: bool
  keys:
    description:
      - All patterns of keys that the user may access, such as V(app:*).
      - With the prefix V(%R~), the user may only read these keys, and with V(%W~) only write them.
    type: list
    elements: str
  channels:
    description: All patterns of Pub/Sub channels that the user may access.
    type: list
    elements: str
  commands:
    description:
      - Rules for commands in the order in which they apply, such as V(+@read), V(-keys) or V(+config|get). The
        documentation of Redis' command ACL SETUSER explains them.
      - They replace the previous rules. Without a rule, no command is allowed.
    type: list
    elements: str
  login_host:
    description: Address of any node.
    type: str
    default: localhost
  login_port:
    description: Redis port of the node.
    type: int
    default: 6379
  login_user:
    description: User who may execute ACL commands.
    type: str
    default: default
  login_password:
    description: Password of O(login_user). Omit it if the cluster requires none.
    type: str
notes:
  - Selectors, which are further sets of permissions, are neither shown nor changed.
extends_documentation_fragment: [elastickv.cluster.redis_tls]
author: The Elastickv authors (!UNKNOWN)
"""

EXAMPLES = r"""
- name: Create the user of an application
  elastickv.cluster.elastickv_user:
    login_host: 10.0.0.11
    login_password: "{{ elastickv_redis_password }}"
    name: shop
    passwords: ["{{ vault_shop_password }}"]
    keys: ["shop:*", "%R~prices:*"]
    channels: ["shop:*"]
    commands: ["+@all", "-@dangerous"]

- name: Change the password while clients still use the old one
  elastickv.cluster.elastickv_user:
    login_host: 10.0.0.11
    login_password: "{{ elastickv_redis_password }}"
    name: shop
    passwords: ["{{ vault_shop_password }}", "{{ vault_shop_old_password }}"]

- name: Remove the user
  elastickv.cluster.elastickv_user:
    login_host: 10.0.0.11
    login_password: "{{ elastickv_redis_password }}"
    name: shop
    state: absent
"""

RETURN = r"""
user:
  description: The user after the change, also in check mode; empty when there is none. It contains no passwords.
  type: dict
  returned: success
  sample: {enabled: true, passwords: 1, keys: ["~shop:*"], channels: ["&shop:*"], commands: ["+@all", "-@dangerous"]}
"""

import hashlib
import re
from collections.abc import Iterable
from typing import Any

from ansible.module_utils.basic import AnsibleModule
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_redis import (
    LOGIN_OPTIONS,
    TLS_OPTIONS,
    Redis,
    RedisError,
    tls_of,
)

User = dict[str, Any]
"""`enabled`, and the rules of ACL SETUSER for `passwords` (#hash), `keys`, `channels` and `commands`."""

NEW: User = {"enabled": False, "passwords": [], "keys": [], "channels": [], "commands": ["-@all"]}
RESETS = {"passwords": "resetpass", "keys": "resetkeys", "channels": "resetchannels", "commands": "-@all"}


def password_rules(passwords: Iterable[str]) -> list[str]:
    return sorted(
        {"#" + hashlib.sha256(password.encode("utf-8", "surrogateescape")).hexdigest() for password in passwords}
    )


def key_rules(patterns: Iterable[str]) -> list[str]:
    access: dict[str, set[str]] = {}
    for text in patterns:
        found = re.fullmatch(r"(?:%([RW]+))?~(.*)", text, re.DOTALL | re.IGNORECASE)
        letters, pattern = found.groups() if found else (None, text)
        access.setdefault(pattern, set()).update((letters or "RW").upper())
    if access.get("*") == {"R", "W"}:
        return ["~*"]
    return sorted(f"%{letters.pop()}~{name}" if len(letters) == 1 else f"~{name}" for name, letters in access.items())


def channel_rules(patterns: Iterable[str]) -> list[str]:
    rules = sorted({"&" + pattern.removeprefix("&") for pattern in patterns})
    return ["&*"] if "&*" in rules else rules


def command_rules(given: Iterable[str]) -> list[str]:
    """Return the rules as ACL GETUSER shows them: a rule replaces those about the same command and its subcommands."""
    rules = ["-@all"]
    for rule in map(str.lower, given):
        rule = {"allcommands": "+@all", "nocommands": "-@all"}.get(rule, rule)
        name = rule[1:]
        if name == "@all":
            rules = [rule]
        else:
            rules = [earlier for earlier in rules if earlier[1:] != name and not earlier[1:].startswith(f"{name}|")] + [
                rule
            ]
    return rules


def existing(redis: Redis, name: str) -> User | None:
    reply = redis.call("ACL", "GETUSER", name)
    if not isinstance(reply, list):
        return None
    found = dict(zip(reply[::2], reply[1::2]))  # noqa: B905 - Python 3.9 does not know `strict`
    return {
        "enabled": "on" in found["flags"],
        "passwords": ["nopass"]
        if "nopass" in found["flags"]
        else sorted("#" + digest for digest in found["passwords"]),
        "keys": key_rules(found["keys"].split()),
        "channels": channel_rules(found["channels"].split()),
        "commands": command_rules(found["commands"].split()),
    }


def wanted(p: dict[str, Any], before: User | None) -> User:
    after = dict(before or NEW)
    if p["enabled"] is not None or before is None:
        after["enabled"] = p["enabled"] is not False
    if p["passwords"] is not None and (before is None or p["update_password"] == "always"):
        after["passwords"] = password_rules(p["passwords"])
    for name, rules in (("keys", key_rules), ("channels", channel_rules), ("commands", command_rules)):
        if p[name] is not None:
            after[name] = rules(p[name])
    return after


def changes(before: User | None, after: User) -> list[str]:
    """Return the rules for ACL SETUSER that change the user."""
    old = before or NEW
    rules = [] if old["enabled"] == after["enabled"] else ["on" if after["enabled"] else "off"]
    for name, reset in RESETS.items():
        if old[name] != after[name]:
            rules += [reset, *after[name]]
    return rules


def shown(user: User | None, other: User | None = None, difference: str = "") -> dict[str, Any]:
    """Return a user with the number of passwords instead of their hashes. `difference` describes the passwords that the
    `other` user does not have."""
    if user is None:
        return {}
    passwords: Any = "not required" if user["passwords"] == ["nopass"] else len(user["passwords"])
    count = len(set(user["passwords"]) - set(other["passwords"])) if other else 0
    return {**user, "passwords": f"{passwords} ({count} {difference})" if count else passwords}


def main() -> None:
    module = AnsibleModule(
        argument_spec={
            "name": {"type": "str", "required": True, "aliases": ["user"]},
            "state": {"type": "str", "choices": ["present", "absent"], "default": "present"},
            "passwords": {"type": "list", "elements": "str", "no_log": True},
            "update_password": {
                "type": "str",
                "choices": ["always", "on_create"],
                "default": "always",
                "no_log": False,
            },
            "enabled": {"type": "bool"},
            "keys": {"type": "list", "elements": "str", "no_log": False},
            "channels": {"type": "list", "elements": "str"},
            "commands": {"type": "list", "elements": "str"},
            **LOGIN_OPTIONS,
            **TLS_OPTIONS,
        },
        supports_check_mode=True,
    )
    p = module.params
    try:
        with Redis(p["login_host"], p["login_port"], tls_of(p)) as redis:
            if p["login_password"]:
                redis.call("AUTH", p["login_user"], p["login_password"])
            before = existing(redis, p["name"])
            after = None if p["state"] == "absent" else wanted(p, before)
            if not module.check_mode:
                if after is None and before is not None:
                    redis.call("ACL", "DELUSER", p["name"])
                elif after is not None and after != before:
                    redis.call("ACL", "SETUSER", p["name"], *changes(before, after))
    except (OSError, RedisError) as error:
        module.fail_json(msg=f"{p['login_host']}:{p['login_port']}: {error}")
    module.exit_json(
        changed=after != before,
        user=shown(after),
        diff={"before": shown(before, after, "removed"), "after": shown(after, before, "new")},
    )


if __name__ == "__main__":
    main()
