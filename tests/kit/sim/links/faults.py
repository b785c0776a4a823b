"""Faults that last until the end of the run. Each function gets the cluster and the node that it concerns."""

from __future__ import annotations

from functools import partial
from itertools import permutations

from tests.kit.sim.node import PORTS, SimNode
from tests.kit.sim.short_run import ShortRun
from tests.kit.sim.streams import Rule


def _one_way(cluster: ShortRun, node: SimNode, *, with_all: bool) -> list[tuple[str, str]]:
    others = [id for id in cluster.nodes if id != node.id]
    direction = cluster.rng.choice([1, -1])
    links = [(node.id, id)[::direction] for id in (others if with_all else [cluster.rng.choice(others)])]
    cluster.note("", "on the ways", links)
    return links


def _everywhere(rule: Rule, cluster: ShortRun, node: SimNode) -> None:
    cluster.network.impose(rule, list(permutations(cluster.nodes, 2)))


def _close_redis_port(cluster: ShortRun, node: SimNode) -> None:
    _everywhere(Rule.ONLY_THE_NODE_PORT, cluster, node)
    for end in cluster.streams.working():
        if end.port not in PORTS:
            end.fall_silent()


def _at_node(rule: Rule, cluster: ShortRun, node: SimNode) -> None:
    cluster.network.impose(rule, _one_way(cluster, node, with_all=cluster.rng.random() < 0.6))


def _cut(cluster: ShortRun, node: SimNode, *, with_all: bool) -> None:
    cluster.network.cut_links(_one_way(cluster, node, with_all=with_all))


HIDDEN = {
    "no_new_connections": partial(_at_node, Rule.NO_NEW_CONNECTIONS),
    "closed_redis_port": _close_redis_port,
    "dns_fails": partial(_everywhere, Rule.DNS_FAILS),
    "dns_is_slow": partial(_everywhere, Rule.DNS_IS_SLOW),
}
"""These only matter after one of the others."""
SILENCING = {
    "power_loss": lambda cluster, node: node.lose_power(),
    "hang": lambda cluster, node: node.pause(),
    "one_way": partial(_cut, with_all=True),
}
"""The other nodes go on without this one."""
PASSING = {
    "forget_all": lambda cluster, node: cluster.stream_faults.forget(),
    "forget": lambda cluster, node: cluster.stream_faults.forget(node.id),
    "reboot": lambda cluster, node: cluster.faults.power_loss(node, cluster.rng.random()),
    "transfer": lambda cluster, node: cluster.faults.transfer(cluster.leader() or node, 0.0),
}
"""All nodes get over these."""
PARTIAL = {
    "one_link": partial(_cut, with_all=False),
    "large_packets": partial(_at_node, Rule.NO_LARGE_PACKETS),
}
"""The nodes decide which of them stay ready."""
FAULTS = HIDDEN | SILENCING | PASSING | PARTIAL
