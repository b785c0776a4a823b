"""Older data get a newer format by one log entry, and the simulation notices if they do not.

python -m tests.kit.sim --raising --seeds 1000        any number of seeds
"""

import pytest

from elastickv.runtime.identity import peers
from elastickv.runtime.replica import Replica
from tests.kit.compiled import needs_source
from tests.kit.sim.cluster import Result
from tests.kit.sim.raising import RaisingCluster
from tests.kit.sim.runner import first_violation, run_seed


@pytest.mark.parametrize("seed", range(4))
def test_the_seeds_pass(seed):
    outcome = run_seed(seed, "raising")
    assert isinstance(outcome, Result), str(outcome)
    assert "a leader raises the format version of older data" in outcome.marks


def leaders_serve_at_once(monkeypatch):
    monkeypatch.setattr(Replica, "has_old_format", False)


def older_releases_are_accepted(monkeypatch):
    monkeypatch.setattr(peers, "conflict", lambda *_: "")


BUGS = {
    leaders_serve_at_once: "serves with the format version",
    older_releases_are_accepted: "the cluster now uses the format version",
}


@pytest.mark.timeout(600)
@needs_source
@pytest.mark.parametrize("inject", BUGS)
def test_the_simulation_finds_the_bug(inject, monkeypatch):
    inject(monkeypatch)
    assert BUGS[inject] in str(first_violation(map(RaisingCluster, range(100))))
