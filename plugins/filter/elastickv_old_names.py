# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Warns about names of earlier releases, and keeps the filters that the roles no longer use (docs/compatibility.md)."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from typing import Any

from ansible.utils.display import Display


def old_names(used: Iterable[str], advice: Mapping[str, str]) -> list[str]:
    """Return the old names among the used ones, and warn about each. Every callback plugin shows such a warning."""
    found = sorted(set(used) & set(advice))
    for name in found:
        Display().warning(f"{name} is an old name; {advice[name]}")
    return found


def status_table(info: Mapping[str, Any], containers: Mapping[str, str] | None = None) -> list[str]:
    """Format the result of the module elastickv_info. `containers` has the state of each container by node ID."""
    Display().warning("elastickv_status_table is an old name; use `elastickv status` and elastickv_status_lines")
    suffrages = {member["id"]: member["suffrage"] for member in info["members"]}
    rows = [["NODE", "ADDRESS", "CONTAINER", "ROLE", "TERM", "APPLIED", "LAG", "REMARK"]]
    for node in info["nodes"]:
        row = [node["id"], node["address"], (containers or {}).get(node["id"], "-")]
        if node["reachable"]:
            suffrage = suffrages.get(node["id"], "no member")
            row += [node["state"] if suffrage == "voter" else suffrage, node["term"], node["applied_index"]]
            row += ["-" if node.get("lag") is None else node["lag"], node["problem"]]
        else:
            row += ["-", "-", "-", "-", node["error"]]
        rows.append(list(map(str, row)))
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    answer = f"{len(info['answering'])} of {len(info['nodes'])} nodes answer"
    return [
        *("  ".join(map(str.ljust, row, widths)).rstrip() for row in rows),
        f"{info['leader']} leads in term {info['term']}; {answer}; {info['can_lose']} more may fail"
        if info["leader"]
        else f"No node leads: writes and reads are refused; {answer}",
        f"cluster {' and '.join(info['cluster_ids']) or 'not founded'}",
        *(f"problem: {text}" for text in info["problems"]),
    ]


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {"elastickv_old_names": old_names, "elastickv_status_table": status_table}
