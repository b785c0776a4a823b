"""The runs of `server`, `failing` and `damage` with only the clients of search."""

from __future__ import annotations

from random import Random

from tests.kit.sim.damage import DamageCluster
from tests.kit.sim.failing.cluster import FailingCluster
from tests.kit.sim.server.cluster import ServerCluster


class SearchCluster(ServerCluster):
    only_search = True


class FailingSearchCluster(FailingCluster):
    only_search = True


class DamageSearchCluster(DamageCluster):
    only_search = True


KINDS = {SearchCluster: 0.8, FailingSearchCluster: 0.15, DamageSearchCluster: 0.05}
"""With their shares. The last two wait for long timeouts, which makes them expensive."""


def search_cluster(seed: int) -> ServerCluster:
    [kind] = Random(f"kind of search/{seed}").choices(list(KINDS), list(KINDS.values()))
    return kind(seed)
