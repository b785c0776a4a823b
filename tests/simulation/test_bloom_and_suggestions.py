"""Bloom filters and suggestions under faults: python -m tests.kit.sim --server --start 2000000"""

import pytest

from elastickv.redis_api.values.bloom.filters import Filter
from tests.kit.sim.cluster import Result
from tests.kit.sim.runner import run_seed
from tests.kit.sim.server.bloom_and_suggestions import SEEDS
from tests.kit.sim.server.cluster import ServerCluster
from tests.kit.sim.violation import Violation


def test_the_seeds_pass_and_reach_the_commands():
    commands = set()
    for seed in SEEDS[:5]:
        outcome = run_seed(seed, "server")
        assert isinstance(outcome, Result), str(outcome)
        commands.update(outcome.commands)
    assert {"bf.add", "bf.madd", "bf.mexists", "ft.sugadd", "ft.sugdel", "ft.sugget"} <= commands


@pytest.mark.slow
def test_a_header_that_is_not_written_is_found(monkeypatch):
    monkeypatch.setattr(Filter, "update", lambda *_: None)
    with pytest.raises(Violation, match=r"BF\."):
        [ServerCluster(seed).run() for seed in SEEDS[:10]]
