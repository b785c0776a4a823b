from types import SimpleNamespace

import pytest

from elastickv.raft.types import Role
from elastickv.runtime.leadership.lags import Lags


def test_lags_of_any_length_are_known_with_few_marks():
    node = SimpleNamespace(role=Role.LEADER, term=1, commit=0)
    lags = Lags(SimpleNamespace(node=node, clock=SimpleNamespace(monotonic=lambda: 3600.0)))
    for index in range(1, 36_001):
        node.commit = index
        lags.tick(index / 10)
    for seconds in (1, 30, 600, 3000):
        assert lags.seconds(36_000 - 10 * seconds) == pytest.approx(seconds, rel=0.15)
    assert lags.seconds(36_000) == 0
    assert len(lags._marks) <= 512
