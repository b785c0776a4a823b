# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Refuses a run that would open what is closed: it compares the protections of the hosts with the inventory."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from typing import Any

from ansible_collections.elastickv.cluster.plugins.filter.elastickv_flags import SETTINGS, extra_flags, texts
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_hosts import missing_key_problems
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_topology import TRUE, mapping, names
from ansible_collections.elastickv.cluster.plugins.filter.elastickv_variables import wants_encryption
from ansible_collections.elastickv.cluster.plugins.module_utils.elastickv_protections import (
    PROTECTIONS,
    of_settings,
    refusal,
)
from jinja2 import pass_context

PARTS = {"all": set(PROTECTIONS), "firewall": {"firewall"}, "tls": {"tls"}, "node": set(PROTECTIONS) - {"firewall"}}
"""What each role can take away."""


def _is_true(variables: Any, name: str, default: bool = False) -> bool:
    return str(variables.get(name, default)).strip().lower() in TRUE


@pass_context
def node_protections(variables: Any, _host: str) -> list[str]:
    """Return the protections that the flags and the environment of the present host's node will give it."""
    flags = texts(extra_flags(variables))
    flags |= {setting.flag: setting.file for setting in SETTINGS if setting.file and variables.get(setting.variable)}
    if _is_true(variables, "elastickv_tls"):
        flags["tls"] = "require" if _is_true(variables, "elastickv_tls_required", default=True) else "prefer"
    return list(of_settings(flags, texts(mapping(variables, "elastickv_node_environment"))))


def _present(seen: Mapping[str, Any]) -> set[str]:
    files = seen.get("files", {})
    marks = {"firewall": files.get("firewall"), "encryption": files.get("encrypted")}
    return {*seen.get("protections", ()), *(name for name, text in marks.items() if text)}


@pass_context
def opening_problems(variables: Any, host: str, facts: Mapping[str, Any], part: str = "all") -> list[str]:
    """Return why the present host must not get its settings. `facts` has the results of elastickv_host by host."""
    seen = facts[host]
    if not seen.get("reachable"):
        return []
    # A node that gets the data of the others needs their protections.
    is_member = seen["data"]["state"] in ("member", "locked")
    present = _present(seen) if is_member else set().union(*map(_present, facts.values()))
    kept = set(node_protections(variables, host))
    # The role elastickv_firewall leaves the machines of processes alone.
    if _is_true(variables, "elastickv_firewall_enabled") or _is_true(variables, "_elastickv_processes"):
        kept.add("firewall")
    # No variable helps an encrypted node, because its directories cannot be decrypted in place.
    without_key = missing_key_problems(variables, host, seen) if "encryption" in PARTS[part] else []
    if wants_encryption(variables) or without_key:
        kept.add("encryption")
    named = names(variables.get("elastickv_remove_protection"))
    lost = [name for name in PROTECTIONS if name in (present & PARTS[part]) - kept and name not in named]
    return without_key + ([f"{host}: {refusal(lost, named)}"] if lost else [])


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {"_elastickv_node_protections": node_protections, "_elastickv_opening_problems": opening_problems}
