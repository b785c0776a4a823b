# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Reads and checks elastickv_cluster_name, from which the names of a cluster's containers, paths and units follow."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any

VARIABLE = "elastickv_cluster_name"
MAX_CHARACTERS = 30
"""The name of the endpoint's service contains the name of the cluster, and may have 50 characters."""
RESERVED = ("archive", "elastickv", "endpoint", "proof", "undo")
"""The roles add these words themselves. The node of a cluster `archive` would be the archiver of the unnamed one."""


def _clean(written: Any) -> str:
    return "" if written is None else str(written).strip().lower()


def _mistake(written: Any) -> str:
    name = _clean(written)
    if isinstance(written, bool | float):
        return f"{VARIABLE} is read as {written}; put the name in quotes"
    if name and not re.fullmatch(r"[a-z0-9]+([-_][a-z0-9]+)*", name):
        return f'{VARIABLE} is "{written}"; use letters and digits, with dashes or underscores between them: web-shop'
    if len(name) > MAX_CHARACTERS:
        return f'{VARIABLE} "{name}" has {len(name)} characters; use at most {MAX_CHARACTERS}'
    if used := [word for word in name.split("-") if word in RESERVED]:
        return f'{VARIABLE} "{name}" contains "{used[0]}", which the roles add to names themselves; omit this word'
    return ""


def cluster_name(written: Any) -> str:
    """Return the value of elastickv_cluster_name in lower case and without spaces around it. An invalid name is an
    error, so that it never becomes a part of a path."""
    if mistake := _mistake(written):
        raise ValueError(mistake)
    return _clean(written)


def suffix(written: Any) -> str:
    """Return what a value of elastickv_cluster_name adds to the default names, such as -shop; empty without a name."""
    name = cluster_name(written)
    return f"-{name}" if name else ""


def inventory_suffix(groups: Mapping[str, Sequence[str]], hostvars: Mapping[str, Any]) -> str:
    """Return what the name of the nodes' cluster adds to the default names, for hosts that are no nodes themselves."""
    nodes = groups.get("elastickv")
    return suffix(hostvars[nodes[0]].get(VARIABLE)) if nodes else ""


def problem(hosts: Sequence[str], hostvars: Mapping[str, Any]) -> str:
    """Say what is wrong with elastickv_cluster_name on these hosts; empty if all of them have the same valid name."""
    hosts_by_name: dict[str, list[str]] = {}
    for host in hosts:
        written = hostvars[host].get(VARIABLE)
        if mistake := _mistake(written):
            return mistake
        hosts_by_name.setdefault(_clean(written), []).append(host)
    if len(hosts_by_name) < 2:
        return ""
    found = "; ".join(f"{name or 'none'} on {', '.join(which)}" for name, which in hosts_by_name.items())
    return (
        f"The nodes have different values of {VARIABLE} ({found}). Set it for the group elastickv, and give each "
        "cluster an inventory of its own"
    )


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {
            "_elastickv_cluster_name": cluster_name,
            "_elastickv_cluster_name_problem": problem,
            "_elastickv_suffix": suffix,
            "_elastickv_inventory_suffix": inventory_suffix,
        }
