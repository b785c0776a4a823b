"""The histogram of durations, and its quantiles."""

from random import Random

import pytest

from elastickv.observability.durations import BUCKETS, Durations, quantile


def test_requests_that_were_answered_together() -> None:
    durations = Durations()
    durations.observe(1000, 16)
    durations.observe(3000)
    assert (durations.count, durations.ns) == (17, 19_000)


def test_the_longest_and_the_shortest_duration() -> None:
    durations = Durations()
    durations.observe(0)
    durations.observe(1 << 60)
    assert (durations.buckets[0], durations.buckets[BUCKETS - 1]) == (1, 1)


def test_quantiles_are_in_the_same_bucket_as_the_exact_value() -> None:
    rng = Random(1)
    for _ in range(50):
        observed = sorted(int(rng.lognormvariate(14, 2)) for _ in range(rng.randrange(1, 300)))
        durations = Durations()
        for ns in observed:
            durations.observe(ns)
        for fraction in (0.5, 0.9, 0.99):
            exact = observed[min(int(len(observed) * fraction), len(observed) - 1)]
            before = observed[max(int(len(observed) * fraction) - 1, 0)]
            found = durations.quantile(fraction) * 1e9
            assert (1 << before.bit_length()) / 2 <= found <= 1 << exact.bit_length()


def test_a_quantile_of_the_last_minute() -> None:
    durations = Durations()
    durations.observe(1_000_000, 1000)
    before = durations.buckets.copy()
    durations.observe(1_000_000_000, 3)
    since = [now - then for now, then in zip(durations.buckets, before, strict=True)]
    assert quantile(since, 0.5) == pytest.approx(1, rel=0.5)
    assert durations.quantile(0.5) == pytest.approx(0.001, rel=0.5)
    assert quantile([0] * BUCKETS, 0.5) == 0
