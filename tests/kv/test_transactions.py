"""Transactions have snapshot isolation, and each has one outcome, in whatever order its requests arrive."""

from __future__ import annotations

import random
from collections import Counter
from functools import partial

import pytest

from elastickv.errors import Fault, KvError
from elastickv.kv.hybrid_clock import earliest
from elastickv.kv.keyspace import MAX_ENGINE_KEY, TRANSACTION
from elastickv.kv.raw_kv import transactions
from elastickv.kv.raw_kv import versions as raw
from elastickv.kv.raw_kv.transactions import GRACE_MS, MAX_KEYS, Failure, Mutations, Reason
from elastickv.kv.views.batch import Batch
from elastickv.kv.views.view import View
from elastickv.thresholds import THRESHOLDS
from tests.kit.fakes.clock import ManualClock
from tests.kit.fakes.view import FakeView

RETENTION_MS = 60_000


class Client:
    def __init__(self) -> None:
        self.clock = ManualClock()
        self.view = FakeView(self.clock)
        self.retention_ms = RETENTION_MS

    def begin(self) -> int:
        return self.view.run(View.timestamp)

    def prewrite(self, start_ts: int, mutations: Mutations, ttl_ms: int = 1000) -> list[tuple[Reason, bytes]]:
        failures = self.view.run(
            lambda view: transactions.prewrite(view, start_ts, mutations, ttl_ms, self.retention_ms)
        )
        return [(failure.reason, failure.key) for failure in failures]

    def commit(self, start_ts: int, *keys: bytes) -> int | Reason:
        outcome = self.view.run(lambda view: transactions.commit(view, start_ts, keys, self.retention_ms))
        return outcome.reason if isinstance(outcome, Failure) else outcome

    def rollback(self, start_ts: int) -> bool:
        return self.view.run(lambda view: transactions.rollback(view, start_ts, self.retention_ms))

    def put(self, key: bytes, value: bytes) -> int:
        self.view.run(lambda view: transactions.admit_write(view, key))
        return self.view.run(lambda view: raw.put(view, key, value))

    def data(self, ts: int = 0) -> dict[bytes, bytes]:
        return dict(self.view.run(lambda view: raw.scan(view, b"", b"", 10_000, ts)).pairs)

    def purge(self, limit: int = 1000) -> int:
        self.view.run(lambda view: raw.purge(view, earliest(view.now_ms - self.retention_ms), limit))
        return self.view.run(lambda view: transactions.purge(view, self.retention_ms, limit))


@pytest.fixture
def client() -> Client:
    return Client()


def fault(call, *arguments) -> Fault:
    with pytest.raises(KvError) as caught:
        call(*arguments)
    return caught.value.fault


def test_all_writes_appear_at_the_commit_timestamp(client: Client) -> None:
    longest = b"k" * raw.MAX_KEY_BYTES
    client.put(b"gone", b"1")
    start = client.begin()
    assert client.prewrite(start, {b"gone": None, b"empty": b""}) == []
    assert client.prewrite(start, {longest: b"x" * 2000}) == []
    assert max(map(len, client.view.dump())) <= MAX_ENGINE_KEY
    between = client.begin()
    assert client.data() == {b"gone": b"1"}
    commit_ts = client.commit(start, longest, b"gone", b"empty")
    assert client.data(between) == client.data(commit_ts - 1) == {b"gone": b"1"}
    assert client.data(commit_ts) == client.data() == {b"empty": b"", longest: b"x" * 2000}


@pytest.mark.parametrize("value", [b"1", None], ids=["put", "deletion of a missing key"])
def test_the_first_commit_wins(client: Client, value: bytes | None) -> None:
    first, second = client.begin(), client.begin()
    assert client.prewrite(first, {b"k": value}) == []
    assert client.prewrite(second, {b"other": b"2", b"k": b"2"}) == [(Reason.LOCKED, b"k")]
    assert isinstance(client.commit(first), int)
    assert client.prewrite(second, {b"other": b"2", b"k": b"2"}) == [(Reason.WRITE_CONFLICT, b"k")]
    assert client.commit(second) is Reason.NOT_PREWRITTEN
    client.put(b"other", b"not locked")


def test_plain_writes_conflict_with_transactions(client: Client) -> None:
    client.put(b"deleted", b"1")
    start = client.begin()
    client.put(b"put", b"1")
    client.view.run(lambda view: raw.delete(view, b"deleted"))
    assert client.prewrite(start, {b"put": b"2", b"deleted": b"2"}) == [
        (Reason.WRITE_CONFLICT, b"put"),
        (Reason.WRITE_CONFLICT, b"deleted"),
    ]
    assert client.prewrite(start, {b"k": b"2"}) == []
    assert fault(client.put, b"k", b"3") is Fault.CONFLICT


def test_requests_can_be_repeated_and_then_write_nothing(client: Client) -> None:
    committed, undone = client.begin(), client.begin()
    for start, key in ((committed, b"a"), (undone, b"b")) * 2:
        assert client.prewrite(start, {key: b"1"}) == []
    commit_ts = client.commit(committed, b"a")
    assert client.rollback(undone)
    client.put(b"a", b"later")
    before = client.view.dump()
    assert client.commit(committed, b"a") == client.commit(committed) == commit_ts
    assert not client.rollback(committed)
    assert client.prewrite(committed, {b"a": b"1"}) == [(Reason.COMMITTED, b"")]
    assert client.rollback(undone)
    assert client.commit(undone, b"b") is Reason.ROLLED_BACK
    assert client.view.dump() == before
    assert client.data() == {b"a": b"later"}


def test_a_prewrite_after_its_rollback_locks_nothing(client: Client) -> None:
    start = client.begin()
    assert client.rollback(start)
    assert client.prewrite(start, {b"k": b"1"}) == [(Reason.ROLLED_BACK, b"")]
    client.put(b"k", b"2")
    # Not even when its record is purged, and the retention is raised afterwards.
    client.clock.jump_wall(RETENTION_MS + GRACE_MS + 1)
    assert client.purge() == 1
    client.retention_ms *= 1000
    assert fault(client.prewrite, start, {b"other": b"1"}) is Fault.COMPACTED


def test_locks_end_at_the_deadline_and_a_prewrite_renews_all(client: Client) -> None:
    start = client.begin()
    client.prewrite(start, {b"a": b"1", b"b": b"1"}, 1000)
    client.clock.jump_wall(900)
    assert client.prewrite(start, {b"a": b"1"}, 1000) == client.prewrite(start, {b"a": b"1"}, 1) == []
    client.clock.jump_wall(999)
    assert fault(client.put, b"b", b"2") is Fault.CONFLICT
    client.clock.jump_wall(1)
    other = client.begin()
    assert client.prewrite(other, {b"b": b"2"}) == []
    assert client.prewrite(start, {b"a": b"1"}) == [(Reason.EXPIRED, b"")]
    assert client.commit(start) is Reason.EXPIRED
    assert isinstance(client.commit(other), int)
    assert client.data() == {b"b": b"2"}


@pytest.mark.parametrize("seen_by", ["put", "prewrite", "commit"])
def test_an_expired_transaction_stays_so_when_the_time_goes_back(client: Client, seen_by: str) -> None:
    start = client.begin()
    client.prewrite(start, {b"a": b"1", b"b": b"1"}, 1000)
    client.clock.jump_wall(1000)
    {
        "put": lambda: client.put(b"b", b"2"),
        "prewrite": lambda: client.prewrite(client.begin(), {b"b": b"2"}),
        "commit": lambda: client.commit(start),
    }[seen_by]()
    client.clock.jump_wall(-500)
    assert client.commit(start) is Reason.EXPIRED
    assert b"1" not in client.data().values()
    client.put(b"a", b"not locked")


def test_two_clients_with_one_start_ts_do_not_commit_a_mixture(client: Client) -> None:
    start = client.begin()
    assert client.prewrite(start, {b"a": b"1", b"b": b"1"}) == []
    assert client.commit(start, b"b", b"c") is client.commit(start, b"a") is Reason.MISMATCH
    assert client.commit(start, b"a", b"b", b"c") is Reason.MISMATCH
    assert isinstance(client.commit(start, b"b", b"a"), int)
    assert client.commit(start, b"b", b"c") is Reason.MISMATCH
    assert client.data() == {b"a": b"1", b"b": b"1"}


def test_a_refused_second_value_of_a_key_prevents_the_commit(client: Client) -> None:
    start = client.begin()
    assert client.prewrite(start, {b"k": b"1"}) == []
    assert client.prewrite(start, {b"k": b"2"}) == [(Reason.MISMATCH, b"k")]
    assert client.prewrite(start, {b"k": b"1"}) == []
    assert client.commit(start) is client.commit(start, b"k") is Reason.NOT_PREWRITTEN


def test_the_next_leader_commits_only_when_all_refused_mutations_were_added(client: Client) -> None:
    holder, start = client.begin(), client.begin()
    client.prewrite(holder, {b"a": b"0", b"c": b"0"})
    for refused in ({b"a": b"1", b"b": None}, {b"c": b"1"}, {b"c": b"1"}):
        assert client.prewrite(start, refused)
    assert client.prewrite(start, {b"d": b"1"}) == []
    client.rollback(holder)
    successor = Client()
    for key, value in client.view.dump().items():
        successor.view.run(partial(View.put, key=key, value=value))
    successor.view.hybrid_clock.observe(start)
    for part in ({b"a": b"1"}, {b"c": b"1"}, {b"b": None}):
        assert successor.commit(start) is Reason.NOT_PREWRITTEN
        assert successor.prewrite(start, part) == []
    assert isinstance(successor.commit(start), int)
    assert successor.data() == {b"a": b"1", b"c": b"1", b"d": b"1"}


def test_the_record_of_refusals_is_bounded_and_purged(client: Client) -> None:
    start = client.begin()
    client.put(b"k", b"1")
    for batch in range(3):
        assert client.prewrite(start, {b"k": b"2"} | {b"%d %d" % (batch, number): b"" for number in range(1000)})
    (stored,) = (value for key, value in client.view.dump().items() if key.startswith(TRANSACTION))
    assert len(stored) == 8 * (MAX_KEYS + 1)
    client.clock.jump_wall(RETENTION_MS + GRACE_MS)
    assert client.purge() == 0
    client.clock.jump_wall(1)
    assert (client.purge(), client.purge()) == (1, 0)


def test_start_ts_must_be_within_the_history(client: Client) -> None:
    start, old = client.begin(), client.begin()
    client.prewrite(start, {b"k": b"1"}, 2 * RETENTION_MS)
    client.clock.jump_wall(RETENTION_MS + 1)
    assert fault(client.prewrite, old, {b"other": b"1"}) is Fault.COMPACTED
    commit_ts = client.commit(start)  # its locks have kept other writes away
    assert client.data(commit_ts) == {b"k": b"1"}
    client.clock.jump_wall(GRACE_MS - 1)
    assert client.purge() == 0
    assert client.commit(start) == commit_ts
    client.clock.jump_wall(1)
    assert client.purge() == 1
    future = earliest(client.clock.wall_ms() + 1)
    for call in (partial(client.prewrite, mutations={b"k": b"2"}), client.commit, client.rollback):
        assert fault(call, start) is Fault.COMPACTED, "it must not be reported as rolled back"
        assert fault(call, 0) is fault(call, future) is fault(call, (1 << 64) - 1) is Fault.BAD_REQUEST


def test_a_conflict_is_not_missed_because_its_deletion_is_purged(client: Client) -> None:
    client.put(b"k", b"1")
    start = client.begin()
    client.view.run(lambda view: raw.delete(view, b"k"))
    client.clock.jump_wall(RETENTION_MS + 1)
    client.purge()
    client.retention_ms *= 2
    assert fault(client.prewrite, start, {b"k": b"2"}) is Fault.COMPACTED


def test_what_prewrite_accepts_can_be_committed(client: Client) -> None:
    keys = [b"%0500d" % number for number in range(100)]
    for key in keys:
        client.put(key, bytes(THRESHOLDS.inline_raw_bytes))
    client.view.most_bytes = 100_000
    start, value = client.begin(), bytes(THRESHOLDS.inline_raw_bytes + 1)
    assert fault(lambda: [client.prewrite(start, {key: value}) for key in keys]) is Fault.TOO_LARGE
    client.view.full = "the disk is full"
    client.view.atomically(lambda view: transactions.commit(view, start, (), RETENTION_MS))
    assert 60_000 < client.view.forming.exact_bytes() <= 100_000
    start = client.begin()
    assert fault(client.prewrite, start, {b"k": b"1"}) is Fault.DISK_FULL
    assert client.prewrite(start, {keys[0]: None}) == []


def test_the_limit_of_keys_is_for_all_prewrites_together(client: Client) -> None:
    start = client.begin()
    most = {b"%d" % number: b"" for number in range(MAX_KEYS)}
    assert client.prewrite(start, most) == client.prewrite(start, {b"0": b""}) == []
    assert fault(client.prewrite, start, {b"more": b""}) is Fault.TOO_LARGE
    assert len(client.prewrite(client.begin(), most)) == transactions.MAX_FAILURES


@pytest.mark.parametrize("end", [partial(transactions.commit, keys=()), transactions.rollback])
def test_a_repeated_request_waits_until_the_first_is_committed(client: Client, end) -> None:
    start, view = client.begin(), client.view
    client.prewrite(start, {b"k": b"1"})
    view.atomically(partial(end, start_ts=start, retention_ms=RETENTION_MS))
    first = view.forming
    view.inflight.append(first)
    for again in (partial(transactions.commit, keys=()), transactions.rollback):
        view.forming, view.dependency = Batch(first.sequence + 1), None
        view.atomically(partial(again, start_ts=start, retention_ms=RETENTION_MS))
        assert view.dependency is first


def test_random_requests_lose_no_update_and_leave_nothing_behind() -> None:
    rng, client = random.Random(1), Client()
    keys = [bytes([key]) for key in b"abcdef"]
    history: list[tuple[int, Mutations]] = []
    started: dict[int, Mutations] = {}
    outcomes: dict[int, int | None] = {}
    seen: Counter[object] = Counter()

    def state(ts: int) -> dict[bytes, bytes]:
        merged = {key: value for when, changes in history if when <= ts for key, value in changes.items()}
        return {key: value for key, value in merged.items() if value is not None}

    client.retention_ms = 3000
    for step in range(3000):
        client.clock.jump_wall(rng.randint(-20, 50))
        if step % 5 == 0:
            values = [None, b"%d" % step, b"%2000d" % step]
            started[client.begin()] = {key: rng.choice(values) for key in rng.sample(keys, 2)}
        start = rng.choice(list(started)[-4:])
        assert client.data(start) == state(start)
        action = rng.random()
        if action < 0.5:
            seen.update(reason for reason, _ in client.prewrite(start, started[start], rng.randint(1, 300)))
        elif action < 0.85:
            outcome = client.commit(start, *started[start])
            if isinstance(outcome, int) and start not in outcomes:
                assert not any(when > start and changes.keys() & started[start] for when, changes in history)
                history.append((outcome, started[start]))
            if outcome is not Reason.NOT_PREWRITTEN:
                result = outcome if isinstance(outcome, int) else None
                assert outcomes.setdefault(start, result) == result
        elif action < 0.9:
            assert client.rollback(start) == (outcomes.setdefault(start, None) is None)
        elif action < 0.95:
            client.purge(limit=1)
        else:
            key = rng.choice(keys)
            try:
                history.append((client.put(key, b"plain"), {key: b"plain"}))
            except KvError as error:
                seen[error.fault] += 1
    assert len(history) > 100
    assert len(seen) == 6, seen

    client.clock.jump_wall(client.retention_ms + GRACE_MS + 1000)
    assert client.purge(limit=5) in (5, 6, 7)
    client.purge(limit=10_000)
    final = state(1 << 64)
    assert client.data() == final
    stored = Counter(key[:1] for key in client.view.dump())
    assert stored[TRANSACTION] == stored[raw.PURGE] == 0
    assert stored[raw.CURRENT] == len(final)
    assert stored[raw.VERSION] == sum(len(value) > THRESHOLDS.inline_raw_bytes for value in final.values())
