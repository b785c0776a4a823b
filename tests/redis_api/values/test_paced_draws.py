"""Large random draws are fair, and offer pauses."""

from collections import Counter
from random import Random

from elastickv.kv.views.view import Reader
from elastickv.redis_api.values import paced_draws
from tests.kit.fakes.store import FakeStore


def test_a_large_sample_is_distinct_and_fair() -> None:
    view, rng, pauses = FakeStore().view, Random(1), []
    view.read_as(Reader(lambda: pauses.append(1)))
    assert sorted(paced_draws.sample(view, range(5000), 5000, rng)) == list(range(5000))
    assert len(pauses) >= 4
    counts = Counter[int]()
    for _ in range(40):
        drawn = paced_draws.sample(view, range(3000), 1500, rng)
        assert len(set(drawn)) == 1500
        counts.update(drawn)
    assert len(counts) == 3000
    assert all(9600 < sum(counts[item] for item in range(at, at + 500)) < 10_400 for at in range(0, 3000, 500))


def test_many_choices() -> None:
    view, pauses = FakeStore().view, []
    view.read_as(Reader(lambda: pauses.append(1)))
    drawn = paced_draws.choices(view, "ab", 5000, Random(1))
    assert (len(drawn), set(drawn)) == (5000, {"a", "b"})
    assert len(pauses) >= 4
