"""Kills leaders and transfers the leadership while clients write, like `make failover`, but with fewer rounds."""

from __future__ import annotations

import os

import pytest

from tests.bench import bench_failover
from tests.e2e.conftest import ClusterFactory
from tests.e2e.failover import ON_FOLLOWER, ON_LEADER, run, table
from tests.kit.clients.counting import CountingGroups

KILLS = int(os.environ.get("ELASTICKV_E2E_KILLS", "2"))
TRANSFERS = int(os.environ.get("ELASTICKV_E2E_TRANSFERS", "2"))

WORST_SECONDS = 5 * 3.0
"""Limit from a kill to the next acknowledged write. The goal is 3 s, but test machines may be busy."""
WORST_GAP_SECONDS = 5 * 0.15
"""Limit between two acknowledged writes during a planned transfer."""


def test_nothing_is_lost_and_writes_continue(
    make_cluster: ClusterFactory, capsys: pytest.CaptureFixture[str], report_time
) -> None:
    figures, findings = run(make_cluster(5), kills=KILLS, transfers=TRANSFERS, pause=0.03, writer_pause=0.01)
    with capsys.disabled():
        print("\n" + table(figures, findings))
    findings.assert_sound()
    assert len(figures.until_acknowledged) == KILLS
    report_time(max(figures.until_acknowledged), limit=WORST_SECONDS)
    assert figures.failed_at_survivors == []
    assert figures.failed_by_transfer == []
    for client in (ON_FOLLOWER, ON_LEADER):
        assert len(figures.gaps[client]) == TRANSFERS
        report_time(max(figures.gaps[client]), limit=WORST_GAP_SECONDS)
    assert figures.refused == 0, "a follower waits for the next leader; nothing is refused while a majority is up"


def test_clients_of_the_other_nodes_only_see_a_pause(make_cluster: ClusterFactory) -> None:
    faults = [("kills", bench_failover.killed), ("stops", bench_failover.frozen)]
    cluster = make_cluster(3, steady=False, extra_flags=["--requestTimeout=30s"])
    outcome = bench_failover.run(cluster, CountingGroups(pause=0.05), faults)
    assert (outcome.errors, outcome.closed, outcome.wrong) == ([], [], [])
    assert all(counter.replies for counter in outcome.counters)
    assert outcome.interrupted
