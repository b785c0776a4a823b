"""Decides which releases can be in one cluster, and when an upgrade can be finalized.

A cluster writes the format version of its configuration, which all its nodes must know. During an upgrade the new
release writes the version of the old one, so that each node can go back. Finalizing the upgrade raises the version.

Nodes that both find their data too old accept each other, and their leader raises the version. They refuse a node that
could run with these data. So a majority of an older release is never disturbed, and a refused node can go back to it.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass
from typing import Final

from elastickv.formats import FORMATS
from elastickv.raft.types import NodeId
from elastickv.transport.base import Hello

_ONE_WAY: Final = "; to skip releases, stop all nodes first"
"""How the releases up to 0.7.0 end their refusal of a node for which their cluster is too old."""


def conflict(one: Hello, other: Hello) -> str:
    """Return why two nodes cannot be in one cluster, and what to do; empty when they can."""
    oldest, newest = sorted((one, other), key=lambda hello: (hello.configuration_index, hello.node_id))
    if newest.configuration_index:
        present = newest.format_version
        version = max(present, min(one.formats.oldest, other.formats.oldest))
    else:  # neither is in a cluster yet
        present = version = min(one.formats.newest, other.formats.newest)
    for node, peer in ((oldest, newest), (newest, oldest)):
        if version not in node.formats:
            return (
                f"node {node.node_id} runs release {node.version}, which knows the format version {node.formats}, but "
                f"the cluster of node {peer.node_id} uses {present}: start it with release {peer.version}"
                + (_both_ways(node) if version < node.formats.oldest else "")
            )
    return ""


def with_both_ways(reason: str, own: Hello) -> str:
    """Complete the reason for which a node of an older release has refused this node."""
    return reason.removesuffix(_ONE_WAY) + _both_ways(own) if reason.endswith(_ONE_WAY) else reason


def _both_ways(node: Hello) -> str:
    version = node.formats.oldest
    bridge = f"release {FORMATS[version].release}" if version in FORMATS else f"the release of format version {version}"
    return (
        f"; then either upgrade node by node to {bridge}, run `elastickv finalize`, and go on to {node.version}, "
        f"or stop all nodes once, and start them with {node.version}"
    )


@dataclass(frozen=True, slots=True)
class Upgrade:
    """The next format version of a cluster."""

    version: int
    """The newest version that a member knows. The current version when there is nothing to finalize."""
    obstacle: str = ""
    """Why the cluster cannot use that version yet; empty when it can."""


def next_upgrade(present: int, members: Iterable[NodeId], connected: Mapping[NodeId, Hello]) -> Upgrade:
    """Return the format version to which the cluster can be upgraded. `connected` has the identities of this node and
    of all members that answer now."""
    version = max([present, *(hello.formats.newest for hello in connected.values())])
    if version == present:
        return Upgrade(version)
    obstacles = []
    for member in members:
        hello = connected.get(member)
        if hello is None:
            obstacles.append(f"{member} does not answer, so its release is not known: start or remove it")
        elif version not in hello.formats:
            obstacles.append(f"{member} runs release {hello.version}, which does not know it: upgrade it")
    return Upgrade(version, "; ".join(obstacles))
