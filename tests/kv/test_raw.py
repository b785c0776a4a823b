"""RawKV returns the same data as a model that keeps all versions; and tests of what the model does not cover."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from functools import partial
from random import Random

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from hypothesis.stateful import RuleBasedStateMachine, invariant, precondition, rule

from elastickv.errors import Fault, KvError
from elastickv.kv.hybrid_clock import earliest
from elastickv.kv.keyspace import MAX_ENGINE_KEY, prefix_end
from elastickv.kv.raw_kv import transactions
from elastickv.kv.raw_kv import versions as raw
from elastickv.kv.views.batch import Batch
from elastickv.kv.views.view import View
from elastickv.thresholds import THRESHOLDS
from tests.kit.fakes.clock import ManualClock
from tests.kit.fakes.view import FakeView
from tests.kit.soak import in_soak

ALWAYS = 1 << 46
"""A retention window in milliseconds that includes all versions."""

# Few keys, so that each is written several times. Some are prefixes of others, or have bytes that look like lengths and
# timestamps.
KEYS = st.sampled_from(
    [b"a", b"a\0", b"a\0\0", b"a\xff", b"ab", b"b", b"\0", b"\xff", b"\xff\xff", b"\0\1a", b"z" * raw.MAX_KEY_BYTES]
)
VALUES = st.one_of(
    st.binary(max_size=3),
    st.just(b"L" * (THRESHOLDS.inline_raw_bytes + 1)),
    st.just(b"M" * THRESHOLDS.inline_raw_bytes),
)
BOUNDS = st.one_of(st.just(b""), KEYS, st.just(b"z" * (raw.MAX_KEY_BYTES + 9)), st.binary(max_size=3))


DELETED_IN_FORMAT_5 = {
    bytes.fromhex("6800016bfe74301a97ffffff"): bytes.fromhex("0131"),
    bytes.fromhex("70018bcfe568000001"): bytes.fromhex("018bcfe5680000006b"),
    bytes.fromhex("726b"): bytes.fromhex("018bcfe568000001018bcfe56800000000"),
}
"""The records of a `FakeView` of format 5, after the key k got the value 1 and was deleted."""


def move_tombstones_among_current_records(view: View) -> None:
    for key, record in list(view.scan(b"", b"")):
        if key[:1] == raw.TOMBSTONE:
            view.delete(key)
            view.put(raw.CURRENT + key[1:], record)


@dataclass
class Model:
    """Every version of every key, oldest first."""

    versions: dict[bytes, list[tuple[int, bytes | None]]] = field(default_factory=dict)

    def at(self, ts: int) -> dict[bytes, bytes]:
        state = {}
        for key, versions in self.versions.items():
            value = next((value for when, value in reversed(versions) if ts == 0 or when <= ts), None)
            if value is not None:
                state[key] = value
        return state


class RawMachine(RuleBasedStateMachine):
    def __init__(self) -> None:
        super().__init__()
        self.clock = ManualClock()
        self.view = FakeView(self.clock)
        self.model = Model()
        self.stamps = [0]
        self.horizon = 0
        self.thresholds = THRESHOLDS.changed_raw_keys, THRESHOLDS.raw_changes_per_tombstone

    @rule()
    def store_tombstones_as_before_format_6(self) -> None:
        self.view.run(move_tombstones_among_current_records)

    @rule(keys=st.sampled_from([0, 2, 256]), changes=st.sampled_from([1, 2, 16]))
    def choose_how_scans_find_tombstones(self, keys: int, changes: int) -> None:
        THRESHOLDS.changed_raw_keys, THRESHOLDS.raw_changes_per_tombstone = keys, changes

    @rule(mutations=st.dictionaries(KEYS, st.none() | VALUES, max_size=4))
    def write_batch(self, mutations: dict[bytes, bytes | None]) -> None:
        present = self.model.at(0)
        self.view.run(lambda view: transactions.write_batch(view, mutations))
        for key, value in mutations.items():
            if value is not None or key in present:
                self.model.versions.setdefault(key, []).append((self.view.last_timestamp, value))
                self.stamps.append(self.view.last_timestamp)

    @rule(keys=st.lists(KEYS, max_size=5), data=st.data())
    def get_all(self, keys: list[bytes], data: st.DataObject) -> None:
        ts = self.pick(data)
        values = self.view.run(lambda view: raw.get_all(view, keys, ts, max_bytes=1 << 20, retention_ms=ALWAYS))
        assert values == [*map(self.model.at(ts).get, keys)]

    @rule(key=KEYS, value=VALUES)
    def put(self, key: bytes, value: bytes) -> None:
        ts = self.view.run(lambda view: raw.put(view, key, value))
        assert ts > self.stamps[-1]
        self.model.versions.setdefault(key, []).append((ts, value))
        self.stamps.append(ts)

    @rule(key=KEYS)
    def delete(self, key: bytes) -> None:
        existed = self.view.run(lambda view: raw.delete(view, key))
        assert existed == (key in self.model.at(0))
        if existed:
            ts = self.view.last_timestamp
            self.model.versions[key].append((ts, None))
            self.stamps.append(ts)

    @rule(milliseconds=st.integers(-50, 50))
    def time(self, milliseconds: int) -> None:
        self.clock.jump_wall(milliseconds)

    def pick(self, data: st.DataObject) -> int:
        """Choose 0 or an earlier timestamp that can still be read."""
        past = [ts for ts in self.stamps if ts >= self.horizon]
        ts = data.draw(st.sampled_from([0, *past]))
        return ts if ts == 0 else max(self.horizon, ts + data.draw(st.sampled_from([-1, 0])))

    @rule(key=KEYS, data=st.data())
    def get(self, key: bytes, data: st.DataObject) -> None:
        ts = self.pick(data)
        assert self.view.run(lambda view: raw.get(view, key, ts, retention_ms=ALWAYS)) == self.model.at(ts).get(key)

    @rule(start=BOUNDS, end=BOUNDS, limit=st.integers(0, 12), step=st.integers(1, 4), data=st.data())
    def scan(self, start: bytes, end: bytes, limit: int, step: int, data: st.DataObject) -> None:
        ts = self.pick(data)
        reverse, keys_only = data.draw(st.booleans()), data.draw(st.booleans())
        expected = sorted(
            (key, b"" if keys_only else value)
            for key, value in self.model.at(ts).items()
            if key >= start and (not end or key < end)
        )
        if reverse:
            expected.reverse()
        pairs: list[tuple[bytes, bytes]] = []
        low, high, at, changes = start, end, ts, raw.NO_CHANGES
        while True:
            page = self.view.run(
                partial(
                    raw.scan,
                    start=low,
                    end=high,
                    limit=limit - len(pairs),
                    ts=at,
                    reverse=reverse,
                    keys_only=keys_only,
                    max_visited=step,
                    changes=changes,
                    retention_ms=ALWAYS,
                )
            )
            pairs += page.pairs
            at, changes = page.ts, page.changes
            if page.resume is None:
                break
            # The next page must not contain this write.
            self.put(b"a\0", b"between")
            self.delete(data.draw(KEYS))
            low, high = (low, page.resume) if reverse else (page.resume, high)
        assert pairs == expected[:limit]

    @rule(key=KEYS)
    def latest(self, key: bytes) -> None:
        versions = [ts for ts, _ in self.model.versions.get(key, [])]
        found = self.view.run(lambda view: raw.latest_ts(view, key))
        if key in self.model.at(0):
            assert found == versions[-1]
        else:
            assert found in (0, versions[-1] if versions else 0)

    @precondition(lambda self: len(self.stamps) > 1)
    @rule(data=st.data(), limit=st.integers(1, 5))
    def purge(self, data: st.DataObject, limit: int) -> None:
        before = data.draw(st.sampled_from(self.stamps))
        assert self.view.run(lambda view: raw.purge(view, before, limit)) <= limit
        assert self.horizon <= raw.horizon(self.view) <= max(self.horizon, before)
        self.horizon = raw.horizon(self.view)

    @invariant()
    def current_state_is_right(self) -> None:
        page = raw.scan(self.view, b"", b"", 100)
        assert dict(page.pairs) == self.model.at(0)

    def teardown(self) -> None:
        """After a complete purge, only the current data is left."""
        THRESHOLDS.changed_raw_keys, THRESHOLDS.raw_changes_per_tombstone = self.thresholds
        while self.view.run(lambda view: raw.purge(view, max(self.stamps), 3)):
            pass
        state = self.model.at(0)
        dump = self.view.dump()
        assert [key[1:] for key in dump if key[:1] == raw.CURRENT] == sorted(state)
        assert [key for key in dump if key[:1] in (raw.PURGE, raw.TOMBSTONE)] == []
        large = sum(len(value) > THRESHOLDS.inline_raw_bytes for value in state.values())
        assert sum(key[:1] == raw.VERSION for key in dump) == large
        assert all(len(key) <= MAX_ENGINE_KEY for key in dump)


TestRawAgainstModel = RawMachine.TestCase
TestRawAgainstModel.settings = settings(max_examples=in_soak(100), stateful_step_count=40)


@given(st.binary(min_size=1, max_size=raw.MAX_KEY_BYTES), VALUES)
@settings(max_examples=50)
def test_any_key_of_legal_length_can_be_stored(key: bytes, value: bytes) -> None:
    view = FakeView()
    view.run(lambda v: raw.put(v, key, b"old"))
    view.run(lambda v: raw.put(v, key, value))
    assert raw.get(view, key) == value
    assert raw.scan(view, key, key + b"\0", 2).pairs == [(key, value)]
    assert all(len(stored) <= MAX_ENGINE_KEY for stored in view.dump())


@pytest.mark.parametrize(
    ("key", "fault"), [(b"", Fault.BAD_REQUEST), (b"k" * (raw.MAX_KEY_BYTES + 1), Fault.TOO_LARGE)]
)
def test_illegal_keys_are_refused_everywhere(key: bytes, fault: Fault) -> None:
    view = FakeView()
    calls: list[Callable[[], object]] = [
        lambda: raw.put(view, key, b""),
        lambda: raw.delete(view, key),
        lambda: raw.get(view, key),
    ]
    if key:
        calls.append(lambda: raw.latest_ts(view, key))
    for call in calls:
        with pytest.raises(KvError) as caught:
            call()
        assert caught.value.fault is fault
    assert view.dump() == {}


def test_a_key_whose_version_is_missing_is_not_reported_as_absent() -> None:
    view = FakeView()
    view.run(lambda v: raw.put(v, b"k", bytes(THRESHOLDS.inline_raw_bytes + 1)))
    view.delete_range(raw.VERSION, prefix_end(raw.VERSION))
    with pytest.raises(KvError, match="of key b'k' is missing"):
        raw.get(view, b"k")


def test_a_timestamp_ahead_of_the_clock_is_refused() -> None:
    clock = ManualClock()
    view = FakeView(clock)
    view.run(lambda v: raw.put(v, b"k", b"1"))
    with pytest.raises(KvError, match="ahead of the store's clock") as caught:
        view.run(lambda v: raw.get(v, b"k", earliest(clock.wall_ms() + 1000)))
    assert caught.value.fault is Fault.BAD_REQUEST


def test_a_read_at_a_new_timestamp_advances_the_clock() -> None:
    """Otherwise a later write could get a smaller timestamp, and the same read would return another value."""
    clock = ManualClock()
    view = FakeView(clock)
    view.run(lambda v: raw.put(v, b"k", b"1"))
    clock.advance(1)
    ts = earliest(clock.wall_ms())
    assert view.run(lambda v: raw.get(v, b"k", ts)) == b"1"
    clock.jump_wall(-900)
    assert view.run(lambda v: raw.put(v, b"k", b"2")) > ts
    assert view.run(lambda v: raw.get(v, b"k", ts)) == b"1"


def depends_on(view: View) -> Batch | None:
    return view.dependency


def test_reads_at_a_timestamp_depend_on_its_batch() -> None:
    view = FakeView()
    ts = view.timestamp()
    for read in (lambda: raw.get(view, b"k", ts), lambda: raw.latest_ts(view)):
        view.dependency = None
        read()
        assert depends_on(view) is view.forming


def test_reads_before_the_retention_window_fail_without_a_purge() -> None:
    clock = ManualClock()
    view = FakeView(clock)
    first = view.run(lambda v: raw.put(v, b"k", b"1"))
    clock.advance(10)
    view.run(lambda v: raw.put(v, b"k", b"2"))
    assert view.run(lambda v: raw.get(v, b"k", first, retention_ms=10_000)) == b"1"
    clock.advance(0.001)
    with pytest.raises(KvError) as caught:
        view.run(lambda v: raw.get(v, b"k", first, retention_ms=10_000))
    assert caught.value.fault is Fault.COMPACTED


def test_reads_of_purged_history_fail_within_the_retention_window() -> None:
    view = FakeView()
    first = view.run(lambda v: raw.put(v, b"k", b"1"))
    second = view.run(lambda v: raw.put(v, b"k", b"2"))
    assert view.run(lambda v: raw.purge(v, second, 10)) == 1
    with pytest.raises(KvError) as caught:
        view.run(lambda v: raw.get(v, b"k", first))
    assert caught.value.fault is Fault.COMPACTED
    assert view.run(lambda v: raw.get(v, b"k", second)) == b"2"


def test_a_purge_with_nothing_to_do_writes_nothing() -> None:
    view = FakeView()
    view.run(lambda v: raw.put(v, b"k", b"1"))
    assert raw.purge(view, view.last_timestamp, 10) == 0
    assert raw.purge(view, 0, 10) == 0
    assert raw.purge(view, view.last_timestamp, 0) == 0
    assert not view.forming


def test_deleting_nothing_writes_nothing() -> None:
    view = FakeView()
    assert not raw.delete(view, b"k")
    assert not view.forming


def test_a_large_value_is_not_written_again_when_it_is_replaced() -> None:
    view = FakeView()
    large = b"x" * 100_000
    view.run(lambda v: raw.put(v, b"k", large))
    view.begin()
    raw.put(view, b"k", b"small")
    assert sum(len(value or b"") for value in view.forming.puts.values()) < 200
    view.keep()


def test_a_scan_fails_when_its_result_is_too_large() -> None:
    view = FakeView()
    for key in (b"a", b"b"):
        view.run(partial(raw.put, key=key, value=b"x" * 100))
    with pytest.raises(KvError) as caught:
        raw.scan(view, b"", b"", 10, max_bytes=150)
    assert caught.value.fault is Fault.TOO_LARGE
    assert len(raw.scan(view, b"", b"", 10, max_bytes=150, keys_only=True).pairs) == 2


@pytest.mark.parametrize("reverse", [False, True])
def test_a_scan_of_the_present_or_of_a_recent_timestamp_visits_no_older_tombstone(reverse: bool) -> None:
    view = FakeView()
    keys = [b"job %04d" % number for number in range(1000)]
    view.run(lambda v: raw.write_all(v, dict.fromkeys(keys, b"waits")))
    before_deletions = view.last_timestamp
    view.run(lambda v: raw.write_all(v, dict.fromkeys(keys[:500] + keys[502:])))
    recently = view.last_timestamp
    view.run(lambda v: raw.delete(v, keys[501]))

    def scanned(ts: int, max_visited: int) -> list[bytes]:
        page = raw.scan(view, b"job", b"jobs", 1000, ts, reverse=reverse, max_visited=max_visited)
        assert page.resume is None
        return sorted(key for key, _ in page.pairs)

    assert scanned(0, max_visited=2) == keys[500:501]
    assert scanned(recently, max_visited=3) == keys[500:502]
    assert scanned(before_deletions, max_visited=1000) == keys


@pytest.mark.parametrize("reverse", [False, True])
@pytest.mark.parametrize("seed", range(15))
def test_pages_find_each_key_that_is_deleted_during_the_scan(seed: int, reverse: bool) -> None:
    rng, view = Random(seed), FakeView()
    THRESHOLDS.changed_raw_keys, THRESHOLDS.raw_changes_per_tombstone = rng.choice([3, 20, 200]), rng.choice([1, 3])
    keys = [b"%03d" % number for number in range(120)]

    def change_some(count: int) -> None:
        mutations = {key: rng.choice([None, b"%d" % view.last_timestamp]) for key in rng.sample(keys, count)}
        view.run(lambda v: transactions.write_batch(v, mutations))

    for count in (120, 120, 60):
        change_some(count)
    bounds = {"start": keys[20], "end": keys[100]}
    expected = raw.scan(view, **bounds, limit=1000, reverse=reverse).pairs
    pairs, page = [], raw.Page([], b"", 0, 0)
    while page.resume is not None:
        page = raw.scan(view, **bounds, limit=1000, ts=page.ts, reverse=reverse, max_visited=4, changes=page.changes)
        pairs += page.pairs
        bounds["end" if reverse else "start"] = page.resume
        change_some(rng.choice([0, 2, 15]))
    assert pairs == expected


def test_a_tombstone_of_format_5_is_read_and_purged() -> None:
    view = FakeView()
    written = view.run(lambda v: raw.put(v, b"k", b"1"))
    view.run(lambda v: raw.delete(v, b"k"))
    view.run(move_tombstones_among_current_records)
    assert view.dump() == DELETED_IN_FORMAT_5
    assert (raw.get(view, b"k", 0), raw.get(view, b"k", written)) == (None, b"1")
    assert raw.scan(view, b"", b"", 10).pairs == []
    view.run(partial(raw.purge, before_ts=written + 1, limit=10))
    assert {key[:1] for key in view.dump()} == {b"m"}


def test_versions_of_keys_with_a_common_prefix_are_separate() -> None:
    r"""Without the length in front of the key, the versions of b"a\xff" would be between those of b"a"."""
    view = FakeView()
    neighbour = b"a\xff"
    for value in (b"1", b"2"):
        ts = view.run(partial(raw.put, key=neighbour, value=value))
    for value in (b"3", b"4", b"5"):
        view.run(partial(raw.put, key=b"a", value=value))
    assert raw.get(view, b"a", ts) is None
    assert raw.get(view, neighbour, ts) == b"2"


def test_only_the_last_deletion_of_a_key_has_a_tombstone() -> None:
    view = FakeView()
    written = view.run(partial(raw.put, key=b"k", value=b"1"))
    assert raw.find_tombstone(view, b"k", written) is None
    deleted = view.run(partial(raw.write_all, values={b"k": None}))
    assert raw.find_tombstone(view, b"k", deleted) == raw.TOMBSTONE + b"k"
    assert raw.find_tombstone(view, b"k", written) is None
    view.run(partial(raw.purge, before_ts=deleted, limit=10))
    assert raw.find_tombstone(view, b"k", deleted) is None
