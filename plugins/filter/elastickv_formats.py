# Copyright the Elastickv authors
# SPDX-License-Identifier: Apache-2.0
"""Finds the clusters that are too old for an upgrade node by node (docs/upgrades.md#from-an-earlier-release)."""

from __future__ import annotations

import re
from collections.abc import Callable, Mapping, Sequence
from typing import Any

from ansible_collections.elastickv.cluster.plugins.filter.elastickv_evidence import Host, evidence_of

OLDEST_FORMAT = 7
"""A node of this release cannot join a cluster with an older format version."""
PREVIOUS_RELEASE = "0.7.0"
PREVIOUS_COMMIT = "0dbdce68"

_STOP = "ansible-playbook elastickv.cluster.stop"
_MANUAL = "docs/upgrades.md#from-an-earlier-release"


def too_old(hosts: Sequence[Host]) -> str:
    """Say why no node of this release may start beside the running nodes, and what to do; empty if it may."""
    if old := [host.name for host in hosts if host.runs and host.data.format_0]:
        return (
            f"{', '.join(old)}: run a release with data of format 0, which cannot be in one cluster with newer "
            "releases. The whole cluster has to stop once. Then site.yml migrates the data and starts it "
            f"(docs/upgrades.md). To stop it: {_STOP}"
        )
    # A node of this release may have older data, too: it then waits for the others, in order to raise the format.
    earlier = [host for host in hosts if host.runs and _format_of(host) and _is_earlier(_release_of(host))]
    # A single node may have missed that the format was raised.
    version = max(map(_format_of, [*earlier, *(host for host in hosts if host.answer.leads)]), default=0)
    if not earlier or version >= OLDEST_FORMAT:
        return ""
    if all(_release_of(host) == PREVIOUS_RELEASE for host in earlier):
        without_stop = f"The nodes run {PREVIOUS_RELEASE} already, so run `elastickv finalize` on one of them"
    else:
        without_stop = (
            f"Upgrade node by node to {PREVIOUS_RELEASE} (commit {PREVIOUS_COMMIT}) with the collection of that "
            "release, run `elastickv finalize`"
        )
    return (
        f"{', '.join(host.name for host in earlier)}: the cluster runs with format version {version}, but this release "
        f"needs {OLDEST_FORMAT}. There are two ways ({_MANUAL}). {without_stop}, and then run this playbook again. "
        f"Or stop all nodes once, and then run site.yml, after which they cannot go back. To stop them: {_STOP}"
    )


def _format_of(host: Host) -> int:
    """Return 0 for a node that is in no cluster yet."""
    if host.answer.exists:
        return int(host.answer.format_version) if host.answer.members else 0
    return int(host.data.format_version) if host.has_data else 0


def _release_of(host: Host) -> str:
    return str(host.answer.release or host.container_release)


def _is_earlier(release: str) -> bool:
    """An unknown release counts as an earlier one."""
    found, previous = (list(map(int, re.findall(r"\d+", text)[:2])) for text in (release, PREVIOUS_RELEASE))
    return found <= previous


def has_old_data(host: Host) -> bool:
    return bool(host.has_data and 0 < host.data.format_version < OLDEST_FORMAT)


def raising_warnings(hosts: Sequence[Host]) -> list[str]:
    """Warn if the start of a stopped cluster raises its format."""
    if not all(has_old_data(host) for host in hosts):
        return []
    return [
        f"The data are older than format version {OLDEST_FORMAT}. Nodes of this release raise it when they start, "
        f"and cannot go back to a release before {PREVIOUS_RELEASE} ({_MANUAL})"
    ]


def format_problems(nodes: Sequence[Mapping[str, Any]], status: Mapping[str, Any]) -> list[str]:
    """Judge by the result of elastickv_info alone, for the plays that come before the hosts are examined."""
    problem = too_old([Host.of(node) for node in evidence_of(nodes, {}, status)])
    return [problem] if problem else []


class FilterModule:
    def filters(self) -> dict[str, Callable[..., Any]]:
        return {"_elastickv_format_problems": format_problems}
