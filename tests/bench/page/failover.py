"""How long writes pause when one of five nodes fails. A lost write fails the measurement."""

from __future__ import annotations

from statistics import median

from tests.bench.bench_failover import Outcome
from tests.bench.bench_networks import FOLLOWER, LEADER, cause_faults
from tests.bench.page.parts import Run, Tables
from tests.e2e import failover
from tests.kit.clients.counting import CountingGroups
from tests.kit.clusters.routed_network import RoutedNetwork, routed_base


def _kills_and_transfers(run: Run) -> dict[str, list[float]]:
    with run.cluster(5) as cluster:
        figures, findings = failover.run(cluster, kills=run.count(10), transfers=run.count(10))
    errors = figures.failed_at_survivors + figures.failed_by_transfer
    if errors or findings.lost or findings.resurrected or findings.report.violations:
        raise RuntimeError("\n".join([failover.table(figures, findings), *errors]))
    return {
        "The leader hands over its leadership": list(map(max, *figures.gaps.values())),
        "`kill -9` of the leader": figures.until_acknowledged,
    }


def _power_losses(run: Run) -> dict[str, list[float]]:
    cluster, groups = run.cluster(5, base=routed_base()), CountingGroups(0.1)
    with RoutedNetwork(cluster) as network, cluster:
        cluster.wait_until_ready()
        try:
            seconds, lost_jobs = cause_faults(network, groups, [LEADER, FOLLOWER] * run.count(5))
        finally:
            groups.stop()
        outcome = Outcome(groups.errors, groups.closed, groups.counters(cluster.wait_for_leader()))
    if outcome.failed or lost_jobs:
        raise RuntimeError(f"{outcome}\n{lost_jobs} jobs are lost")
    return {"The leader loses power": seconds[LEADER], "A follower loses power": seconds[FOLLOWER]}


def pauses(run: Run) -> Tables:
    rows = [
        [event, str(len(seconds)), f"{median(seconds):.2f} s", f"{max(seconds):.2f} s"]
        for event, seconds in (_kills_and_transfers(run) | _power_losses(run)).items()
    ]
    return {"failover": [["", "times", "median pause", "longest pause"], *rows]}
