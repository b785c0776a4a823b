"""Steady time and the time that is shown, and what RawKV and its transactions do when the cluster time is set back."""

import pytest
from hypothesis import given
from hypothesis import strategies as st

from elastickv.errors import Fault, KvError
from elastickv.kv.raw_kv import transactions
from elastickv.kv.raw_kv import versions as raw
from elastickv.kv.time_corrections import Corrections
from tests.kit.fakes.clock import ManualClock, set_back
from tests.kit.fakes.store import FakeStore

HOUR_MS = 3_600_000


def test_times_that_were_in_the_future_are_shown_as_the_time_of_the_correction() -> None:
    corrections = Corrections(((900, 100),))
    assert [corrections.unix_ms(steady) for steady in (99, 100, 899, 900, 950)] == [99, 100, 100, 100, 150]
    assert [corrections.steady_ms(unix) for unix in (99, 100, 150)] == [99, 900, 950]
    assert [corrections.first_steady_ms(unix) for unix in (99, 100, 101)] == [99, 100, 901]


@given(st.lists(st.tuples(st.integers(0, 20), st.integers(1, 30)), max_size=4))
def test_the_order_of_moments_is_kept(changes: list[tuple[int, int]]) -> None:
    corrections, steady = Corrections(), 150
    for later, back in changes:
        steady += later
        corrections = Corrections((*corrections.steps, (steady, steady - corrections.lead_ms - back)))
    assert Corrections.decode(corrections.encode()) == corrections
    shown = [corrections.unix_ms(moment) for moment in range(300)]
    assert shown == sorted(shown)
    for unix in set(shown[:-1]):
        moments = [moment for moment, one in enumerate(shown) if one == unix]
        assert (corrections.first_steady_ms(unix), corrections.steady_ms(unix)) == (moments[0], moments[-1])


def test_history_and_locks_last_as_long_as_without_the_correction() -> None:
    clock = ManualClock()
    view = FakeStore(clock=clock).view

    def later(seconds: float) -> None:
        clock.advance(seconds)
        view.now_ms = clock.wall_ms()

    later(0)
    too_old = raw.put(view, b"k", b"old")
    later(1801)
    expired, pending = view.timestamp(), view.timestamp()
    assert transactions.prewrite(view, expired, {b"a": b"1"}, 1000, HOUR_MS) == []
    assert transactions.prewrite(view, pending, {b"b": b"1"}, 5000, HOUR_MS) == []
    later(2)
    set_back(view, clock, 8 * HOUR_MS)
    assert raw.put(view, b"k", b"new") > pending
    with pytest.raises(KvError) as refused:
        raw.get(view, b"k", too_old)
    assert refused.value.fault is Fault.COMPACTED
    assert transactions.commit(view, expired, (), HOUR_MS).reason is transactions.Reason.EXPIRED
    with pytest.raises(KvError, match="for up to 3000 ms"):
        transactions.admit_write(view, b"b")
    later(3)
    transactions.admit_write(view, b"b")
