"""What replies wait for, and what happens to requests when leadership is lost."""

import math
from collections.abc import Callable

import pytest

from elastickv.errors import Fault, KvError, NotServing
from elastickv.kv.hybrid_clock import HybridClock
from elastickv.kv.raw_kv import reserved_timestamps
from elastickv.kv.replication.effects import decode
from elastickv.kv.replication.executor import GATHER_ROUNDS, Executor
from elastickv.kv.replication.replicator import ReadRound
from elastickv.kv.replication.state_machine import merge_effects
from elastickv.kv.views.batch import Batch
from elastickv.kv.views.layers import Layer
from elastickv.kv.views.view import View
from elastickv.thresholds import THRESHOLDS
from tests.kit.fakes.clock import ManualClock
from tests.kit.fakes.engine import DictEngine


class EndlessLease:
    """Valid until the test changes `granted`."""

    granted = math.inf


class Log:
    """A replicator that the test controls."""

    def __init__(self) -> None:
        self.entries: list[bytes] = []
        self.sent = 0
        self.lease = EndlessLease()
        self.paused = False
        self.fault: Exception | None = None
        self.rounds: list[ReadRound] = []

    def propose(self, data: bytes) -> int:
        if self.fault is not None:
            raise self.fault
        self.entries.append(data)
        return len(self.entries)

    def replicate(self) -> None:
        self.sent = len(self.entries)

    def proposals_paused(self) -> bool:
        return self.paused

    def begin_read(self, round: ReadRound) -> bool:
        self.rounds.append(round)
        return True


class Client:
    """A waiter that records its results."""

    def __init__(self) -> None:
        self.results: list[str] = []

    def release(self, ticket: object) -> None:
        self.results.append("released")

    def fail(self, ticket: object, fault: Exception) -> None:
        assert isinstance(fault, KvError)
        self.results.append(fault.fault.name)


class Leader:
    def __init__(self) -> None:
        self.log = Log()
        self.clock = ManualClock()
        self.view = View(DictEngine(), HybridClock(self.clock))
        self.turn: list[Callable[[], None]] = []
        self.timers: list[Callable[[], None]] = []
        self.executor = Executor(
            self.view,
            self.log,
            self.clock,
            self.turn.append,
            lambda seconds, callback: self.timers.append(callback),
            request_timeout=5.0,
            max_inflight_bytes=10_000,
        )
        self.overloads: list[bool] = []
        self.executor.hooks.on_overload.append(lambda: self.overloads.append(self.view.overloaded))
        self.executor.begin(term=3)

    def end_turn(self) -> None:
        turn, self.turn[:] = list(self.turn), []
        for callback in turn:
            callback()

    def end_turns(self) -> int:
        """End turns until nothing is scheduled, and return how many."""
        turns = 0
        while self.turn:
            self.end_turn()
            turns += 1
        return turns

    def pass_time(self) -> None:
        """Run the timers, as after a millisecond."""
        timers, self.timers[:] = list(self.timers), []
        for callback in timers:
            callback()

    def wait(self, seconds: float) -> None:
        """Advance the clock and check the deadlines every half second, as the node does."""
        while seconds > 0:
            self.clock.advance(min(seconds, 0.5))
            self.executor.check_deadlines()
            seconds -= 0.5

    def write(self, key: bytes = b"k") -> Client:
        self.view.put(key, b"v")
        return self.settle()

    def read(self, key: bytes = b"k") -> Client:
        self.view.get(key)
        return self.settle()

    def settle(self) -> Client:
        client = Client()
        ticket = self.executor.settle()
        if ticket is None:
            client.results.append("at once")
        else:
            ticket.wait(client)
        return client

    def commit(self, index: int, term: int = 3) -> Batch:
        own = self.executor.take_own(index, term)
        assert own is not None
        batch, _ = own
        self.view.applied.merge(batch)
        self.executor.committed(batch)
        self.pass_time()
        return batch


@pytest.fixture
def leader() -> Leader:
    return Leader()


def test_all_writes_of_a_turn_are_one_entry_and_wait_for_it(leader: Leader) -> None:
    clients = [leader.write(b"k%d" % number) for number in range(5)]
    assert leader.log.entries == []
    leader.end_turn()
    assert len(leader.log.entries) == 1
    assert len(decode(leader.log.entries[0]).puts) == 5
    assert all(client.results == [] for client in clients)
    leader.commit(1)
    assert all(client.results == ["released"] for client in clients)


class Total:
    """A record that is encoded late (`View.put_unwritten`)."""

    def __init__(self) -> None:
        self.number = 0

    def written(self) -> bytes:
        return b"%d" % self.number


def test_an_unwritten_record_is_logged_once_for_all_requests_of_a_batch(leader: Leader) -> None:
    total = Total()
    clients = []
    for _ in range(3):
        total.number += 1
        leader.view.put_unwritten(b"total", total)
        clients.append(leader.settle())
    leader.end_turn()
    assert decode(leader.log.entries[0]).puts == {b"total": b"3"}
    assert all(client.results == [] for client in clients)
    leader.commit(1)
    assert leader.view.get(b"total") == b"3"


def test_a_refused_unwritten_record_is_undone(leader: Leader) -> None:
    leader.executor.refusal = KvError(Fault.DISK_FULL)
    leader.view.put_unwritten(b"total", Total())
    client = leader.settle()
    leader.end_turn()
    assert client.results == ["DISK_FULL"]
    assert leader.executor.failed_batches == 1
    assert leader.view.get(b"total") is None


def test_the_next_batch_forms_while_an_entry_is_in_flight(leader: Leader) -> None:
    leader.write(b"a")
    leader.end_turn()
    second = [leader.write(b"b"), leader.write(b"c")]
    leader.end_turn()
    assert len(leader.log.entries) == 1
    leader.commit(1)
    assert len(leader.log.entries) == 2
    leader.commit(2)
    assert [client.results for client in second] == [["released"], ["released"]]


def test_the_next_entry_waits_for_clients_that_received_replies(leader: Leader) -> None:
    for number in range(3):
        leader.write(b"k%d" % number)
    leader.end_turn()
    own = leader.executor.take_own(1, 3)
    assert own is not None
    leader.executor.committed(own[0])
    for number in range(2):
        leader.write(b"k%d" % number)
        leader.end_turn()
        assert len(leader.log.entries) == 1, "the third is still expected"
    leader.write(b"k2")
    leader.end_turn()
    assert len(decode(leader.log.entries[1]).puts) == 3


def commit_writes_of(leader: Leader, clients: int) -> None:
    """Commit an entry with one write of each client."""
    for number in range(clients):
        leader.write(b"k%d" % number)
    leader.end_turn()
    own = leader.executor.take_own(1, 3)
    assert own is not None
    leader.executor.committed(own[0])


def send_writes(leader: Leader, clients: int) -> None:
    for _ in range(clients):
        leader.write()
    leader.end_turn()


def test_the_next_entry_does_not_wait_for_idle_clients(leader: Leader) -> None:
    commit_writes_of(leader, 3)
    send_writes(leader, 1)
    leader.pass_time()
    assert len(leader.log.entries) == 1, "one client has sent a request, so the others may follow"
    leader.pass_time()
    assert len(leader.log.entries) == 2
    leader.pass_time()
    assert len(leader.log.entries) == 2


def test_the_next_entry_waits_while_many_clients_send_requests(leader: Leader) -> None:
    commit_writes_of(leader, 40)
    for _ in range(6):
        send_writes(leader, 6)
        assert len(leader.log.entries) == 1
        leader.pass_time()
    assert len(leader.log.entries) == 2, "four of forty are too few to wait for"


def test_the_next_entry_waits_for_a_limited_time(leader: Leader) -> None:
    commit_writes_of(leader, 40)
    for _ in range(GATHER_ROUNDS):
        assert len(leader.log.entries) == 1
        send_writes(leader, 1)
        leader.pass_time()
    assert len(leader.log.entries) == 2


def test_after_a_large_entry_the_next_one_is_proposed_at_once(leader: Leader) -> None:
    for number in range(THRESHOLDS.gather_writes):
        leader.write(b"k%d" % number)
    leader.end_turn()
    leader.write(b"next")
    leader.end_turn()
    own = leader.executor.take_own(1, 3)
    assert own is not None
    leader.executor.committed(own[0])
    assert len(leader.log.entries) == 2


def test_the_writes_of_a_single_client_are_proposed_at_once(leader: Leader) -> None:
    leader.write()
    leader.end_turn()
    own = leader.executor.take_own(1, 3)
    assert own is not None
    leader.executor.committed(own[0])
    leader.write()
    leader.end_turn()
    assert len(leader.log.entries) == 2


def test_a_full_batch_is_proposed_while_another_is_in_flight(leader: Leader) -> None:
    leader.write(b"a")
    leader.end_turn()
    leader.view.put(b"b", bytes(2 << 20))
    leader.settle()
    leader.end_turns()
    assert len(leader.log.entries) == 2


def test_with_a_lease_reads_of_committed_data_are_answered_at_once(leader: Leader) -> None:
    assert leader.read().results == ["at once"]


def test_reads_on_a_follower_do_not_count_as_reads_with_a_lease(leader: Leader) -> None:
    leader.read()
    leader.executor.end()
    clients: list[Client] = []
    leader.executor.read_locally(lambda: clients.append(leader.read()))
    assert clients[0].results == ["at once"]
    assert leader.executor.lease_reads == 1


def test_a_leader_that_gives_up_its_lease_confirms_reads_and_a_follower_still_answers(leader: Leader) -> None:
    assert leader.executor.has_lease
    leader.executor.give_up_lease()
    assert (leader.executor.has_lease, leader.read().results) == (False, [])
    leader.executor.end()
    clients: list[Client] = []
    leader.executor.read_locally(lambda: leader.executor.give_up_lease() or clients.append(leader.read()))
    assert clients[0].results == ["at once"]


def test_a_read_of_an_uncommitted_write_waits_for_its_commit(leader: Leader) -> None:
    leader.write(b"k")
    leader.end_turn()
    reader = leader.read(b"k")
    assert reader.results == []
    leader.commit(1)
    assert reader.results == ["released"]


def test_without_a_lease_reads_share_one_round(leader: Leader) -> None:
    leader.log.lease.granted = -math.inf
    readers = [leader.read(), leader.read(b"other")]
    leader.end_turn()
    assert len(leader.log.rounds) == 1
    leader.executor.read_confirmed(leader.log.rounds[0])
    assert [reader.results for reader in readers] == [["released"], ["released"]]


def test_without_a_lease_a_read_of_an_uncommitted_write_waits_for_a_new_entry(leader: Leader) -> None:
    """The commit of the older entry does not prove that no other leader has written since."""
    leader.write(b"k")
    leader.end_turn()
    leader.log.lease.granted = -math.inf
    reader = leader.read(b"k")
    leader.commit(1)
    assert reader.results == []
    assert len(leader.log.entries) == 2
    assert decode(leader.log.entries[1]).puts == {}
    leader.commit(2)
    assert reader.results == ["released"]


def test_all_replies_wait_for_a_pinned_batch(leader: Leader) -> None:
    leader.view.put(b"catalog", b"new")
    leader.view.pin()
    leader.settle()
    leader.end_turn()
    reader = leader.read(b"unrelated")
    assert reader.results == []
    leader.commit(1)
    assert reader.results == ["released"]
    assert leader.read(b"unrelated").results == ["at once"]


def test_a_read_of_an_earlier_batch_also_waits_for_the_pinned_one(leader: Leader) -> None:
    leader.write(b"key")
    leader.end_turn()
    leader.view.put(b"catalog", b"new")
    leader.view.pin()
    leader.settle()
    reader = leader.read(b"key")
    leader.commit(1)
    leader.end_turns()
    assert reader.results == []
    leader.commit(2)
    assert reader.results == ["released"]


def test_writes_that_are_not_in_the_log_may_be_repeated(leader: Leader) -> None:
    in_flight = leader.write(b"a")
    leader.end_turn()
    forming = leader.write(b"b")
    leader.executor.end()
    assert forming.results == ["NOT_LEADER"]
    assert in_flight.results == [], "it may still be committed"
    assert leader.executor.failed_batches == 1


def test_a_write_that_is_committed_by_the_next_leader_is_acknowledged(leader: Leader) -> None:
    client = leader.write()
    leader.end_turn()
    leader.executor.end()
    leader.executor.entry_applied(1, 3)
    assert client.results == ["released"]
    assert leader.executor.failed_batches == 0


def test_a_write_whose_entry_was_replaced_may_be_repeated(leader: Leader) -> None:
    client = leader.write()
    leader.end_turn()
    leader.executor.end()
    leader.executor.entry_applied(1, 4)
    assert client.results == ["NOT_LEADER"]
    assert leader.executor.failed_batches == 1


def test_after_the_timeout_the_outcome_of_a_logged_write_is_unknown(leader: Leader) -> None:
    client = leader.write()
    leader.end_turn()
    leader.executor.end()
    leader.wait(5.1)
    assert client.results == ["OUTCOME_UNKNOWN"]
    leader.executor.entry_applied(1, 3)
    assert client.results == ["OUTCOME_UNKNOWN"]
    assert leader.executor.failed_batches == 1


def test_after_a_snapshot_the_outcome_of_a_logged_write_is_unknown(leader: Leader) -> None:
    client = leader.write()
    leader.end_turn()
    leader.executor.end()
    leader.executor.history_skipped(10)
    assert client.results == ["OUTCOME_UNKNOWN"]


def test_after_the_timeout_writes_in_flight_and_later_ones_fail(leader: Leader) -> None:
    stuck = leader.write(b"a")
    leader.end_turn()
    next_write = leader.write(b"b")
    leader.wait(5.1)
    assert stuck.results == ["OUTCOME_UNKNOWN"]
    assert next_write.results == ["NO_QUORUM"]
    assert leader.view.get(b"b") is None
    leader.commit(1)
    assert stuck.results == ["OUTCOME_UNKNOWN"], "the waiter is called once"
    assert leader.executor.failed_batches == 2


@pytest.mark.parametrize("writes", [1, 512])
def test_writes_are_undone_when_the_proposal_fails(leader: Leader, writes: int) -> None:
    reloads: list[bool] = []
    leader.executor.hooks.on_serving.append(lambda: reloads.append(True))
    causes = []
    leader.executor.hooks.on_writes_dropped.append(causes.append)
    leader.log.fault = KvError(Fault.OVERLOAD)
    leader.view.pin()
    client = write_many(leader, b"k", writes)
    leader.end_turn()
    assert client.results == ["OVERLOAD"]
    assert leader.view.get(b"k0") is None
    assert leader.read().results == ["at once"]
    assert reloads == [True], "caches of dropped writes must be reloads"
    assert causes == [leader.log.fault]


@pytest.mark.parametrize("writes", [1, 512])
def test_writes_wait_for_the_end_of_a_leadership_transfer(leader: Leader, writes: int) -> None:
    leader.log.paused = True
    client = write_many(leader, b"k", writes)
    leader.end_turn()
    assert client.results == []
    assert leader.log.entries == []
    leader.log.paused = False
    leader.executor.seal()
    leader.commit(1)
    assert client.results == ["released"]


@pytest.mark.parametrize("writes", [1, 512])
def test_with_a_full_disk_writes_fail_and_reads_work(leader: Leader, writes: int) -> None:
    leader.executor.refusal = KvError(Fault.DISK_FULL)
    client = write_many(leader, b"k", writes)
    leader.end_turn()
    assert client.results == ["DISK_FULL"]
    assert leader.read(b"other").results == ["at once"]


def test_waiting_reads_fail_when_leadership_is_lost(leader: Leader) -> None:
    leader.log.lease.granted = -math.inf
    reader = leader.read()
    leader.executor.end()
    assert reader.results == ["NOT_LEADER"]
    later = leader.read()
    leader.end_turn()
    assert (later.results, leader.log.rounds) == (["NOT_LEADER"], [])


def test_time_during_which_the_event_loop_was_blocked_does_not_count(leader: Leader) -> None:
    """The confirmation may have arrived while the event loop was blocked."""
    client = leader.write()
    leader.end_turn()
    leader.clock.advance(60)
    leader.executor.check_deadlines()
    assert client.results == []
    leader.wait(5.1)
    assert client.results == ["OUTCOME_UNKNOWN"]


def test_a_large_entry_has_more_time(leader: Leader) -> None:
    leader.view.put(b"large", bytes(20 << 20))
    client = leader.settle()
    leader.end_turns()
    leader.wait(9)
    assert client.results == []
    leader.wait(2)
    assert client.results == ["OUTCOME_UNKNOWN"]


def test_an_entry_with_many_changes_is_proposed_and_sent_before_the_end_of_the_turn(leader: Leader) -> None:
    for number in range(511):
        leader.write(b"key %d" % number)
    assert leader.log.sent == 0
    leader.write(b"one more")
    assert leader.log.sent == 1
    leader.write(b"the next entry")
    assert leader.log.sent == 1
    leader.end_turn()
    assert len(leader.log.entries) == 1  # the second entry is small and waits for the first one


def write_much(leader: Leader, name: bytes, size: int = 5 << 20) -> Client:
    leader.view.put(name, name * (size // len(name)))
    return leader.settle()


def write_many(leader: Leader, name: bytes, count: int = 512) -> Client:
    for number in range(count):
        leader.view.put(b"%b%d" % (name, number), b"v")
    return leader.settle()


def test_large_batches_are_encoded_in_several_turns_and_keep_their_order(leader: Leader) -> None:
    clients = [write_much(leader, b"a"), write_many(leader, b"b"), write_many(leader, b"c", 3 * THRESHOLDS.step_writes)]
    reader = leader.read(b"a")
    assert leader.view.overloaded
    assert leader.end_turns() >= 5 + 3
    assert leader.log.sent == 3
    effects = [decode(data) for data in leader.log.entries]
    assert [one.puts for one in effects] == [batch.puts for batch in leader.view.inflight]
    assert effects[0].timestamp < effects[1].timestamp < effects[2].timestamp
    assert reader.results == []
    for index in (1, 2, 3):
        leader.commit(index)
    assert [client.results for client in (*clients, reader)] == [["released"]] * 4
    assert not leader.view.overloaded


@pytest.mark.parametrize(
    ("error", "fault"),
    [(KvError(Fault.OVERLOAD), Fault.OVERLOAD), (MemoryError(), Fault.OVERLOAD), (None, Fault.NOT_LEADER)],
)
def test_a_sealed_batch_that_cannot_be_logged_is_dropped_with_the_later_ones(leader, error, fault) -> None:
    logged = leader.write(b"logged")
    leader.end_turn()
    leader.view.pin()
    clients = [write_much(leader, b"a"), leader.read(b"a"), write_many(leader, b"b"), leader.write(b"forming")]
    leader.end_turn()
    if fault is Fault.NOT_LEADER:
        leader.executor.end()
        leader.executor.begin(term=4)
    else:
        leader.log.fault = error
    leader.end_turns()
    assert [client.results for client in clients] == [[fault.name]] * 4
    assert [leader.view.get(key) for key in (b"a", b"b0", b"forming")] == [None] * 3
    assert (len(leader.log.entries), logged.results, leader.view.pinned) == (1, [], None)
    assert not leader.view.overloaded
    leader.log.fault = None
    write_much(leader, b"c")
    leader.end_turns()
    assert list(decode(leader.log.entries[1]).puts) == [b"c"]


def test_a_sealed_batch_waits_while_the_leadership_is_transferred(leader: Leader) -> None:
    client = write_much(leader, b"a")
    leader.log.paused = True
    leader.end_turns()
    leader.pass_time()
    assert leader.log.entries == []
    leader.log.paused = False
    leader.pass_time()
    leader.end_turns()
    leader.commit(1)
    assert client.results == ["released"]


def test_large_requests_do_not_share_an_entry(leader: Leader) -> None:
    """Together they would exceed the size of an entry."""
    clients = []
    for number in range(5):
        leader.view.put(b"%d" % number, bytes(20 << 20))
        clients.append(leader.settle())
    leader.write(b"small")
    leader.end_turns()
    assert [len(data) >> 20 for data in leader.log.entries] == [20] * 5
    for index in range(1, 6):
        leader.commit(index)
    assert [client.results for client in clients] == [["released"]] * 5


def test_large_requests_do_not_share_an_entry_while_proposals_are_paused(leader: Leader) -> None:
    leader.view.most_bytes = 1000
    leader.log.paused = True
    for number in range(5):
        leader.view.put(b"%d" % number, bytes(900))
        leader.settle()
    leader.log.paused = False
    leader.end_turns()
    assert [len(data) // 900 for data in leader.log.entries] == [1] * 5


def test_a_request_that_does_not_fit_beside_earlier_ones_gets_its_own_entry(leader: Leader) -> None:
    view = leader.view
    view.most_bytes = 1000
    view.put(b"earlier", bytes(100))
    earlier = leader.settle()
    view.begin()
    view.put(b"large", bytes(900))
    view.check_size()
    view.separate_if_large()
    view.keep()
    large = leader.settle()
    leader.end_turns()
    assert [list(decode(data).puts) for data in leader.log.entries] == [[b"earlier"], [b"large"]]
    leader.commit(1)
    assert (earlier.results, large.results) == (["released"], [])
    leader.commit(2)
    assert large.results == ["released"]


def test_clients_must_wait_while_too_many_bytes_are_not_committed(leader: Leader) -> None:
    for key in (b"a", b"b"):
        assert leader.overloads == []
        leader.view.put(key, bytes(6_000))
        leader.settle()
        leader.view.forming.size_bytes = 1 << 20  # a full batch is proposed although another entry is in flight
        leader.end_turn()
    assert leader.overloads == [True]
    leader.commit(1)
    assert leader.overloads == [True, False]


def test_clients_must_wait_while_the_disk_is_too_slow_for_their_writes(leader: Leader) -> None:
    leader.write()
    leader.end_turn()
    leader.view.applied.size_bytes = 1 << 30
    leader.commit(1)
    assert leader.overloads == [True]
    leader.executor.flush_fails = True
    leader.executor.check_load()
    assert leader.overloads == [True, False]
    leader.executor.flush_fails = False
    leader.executor.check_load()
    leader.view.frozen, leader.view.applied = leader.view.applied, Layer()
    leader.executor.check_load()
    assert leader.overloads == [True, False, True, True]
    leader.view.frozen = None
    leader.executor.check_load()
    assert leader.overloads[4:] == [False]


@pytest.mark.parametrize("leadership_ends", [True, False])
def test_clients_do_not_wait_for_an_entry_that_is_never_committed(leader: Leader, leadership_ends: bool) -> None:
    leader.view.put(b"k", bytes(20_000))
    client = leader.settle()
    leader.end_turn()
    assert leader.overloads == [True]
    if leadership_ends:
        leader.executor.end()
        assert client.results == []
    else:
        leader.wait(10)
        assert client.results == ["OUTCOME_UNKNOWN"]
    assert leader.overloads[1:] == [False]


@pytest.mark.parametrize(
    "write",
    [
        lambda view: view.put(b"k", b"v"),
        lambda view: view.put_unwritten(b"k", object()),
        lambda view: view.delete(b"k"),
        lambda view: view.delete_range(b"a", b"z"),
        View.timestamp,
        View.pin,
    ],
)
def test_a_node_that_does_not_serve_refuses_writes(write: Callable[[View], object]) -> None:
    leader = Leader()
    write(leader.view)
    leader.executor.end()
    with pytest.raises(NotServing):
        write(leader.view)
    assert not leader.view.forming
    assert leader.view.dependency is leader.view.pinned is None


def test_an_expiry_is_shown_only_after_the_writes_from_before_the_deadline() -> None:
    leader = Leader()
    leader.view.confirm_expiry()
    assert leader.settle().results == ["at once"]
    leader.write(b"another key")
    leader.end_turn()
    leader.view.confirm_expiry()
    assert leader.view.dependency is leader.view.inflight[0]
    leader.executor.end()
    with pytest.raises(NotServing):
        leader.view.confirm_expiry()


def test_an_interrupted_read_does_not_let_the_next_reply_wait_for_a_committed_batch(leader: Leader) -> None:
    """A command that turns out to be a long read is started again, perhaps in a later turn."""
    leader.write()
    leader.end_turn()
    leader.view.get(b"k")
    leader.commit(1)
    assert leader.read().results == ["at once"]


def test_reserved_timestamps_need_no_entry_and_no_later_leader_repeats_them() -> None:
    leader = Leader()
    view = leader.view

    def take() -> int:
        view.now_ms = leader.clock.wall_ms()
        return reserved_timestamps.take(view, 500)

    stamps = [take()]
    assert leader.settle().results == []
    leader.end_turns()
    stamps.append(take())
    assert leader.settle().results == []  # the reservation is not committed yet
    entry = decode(leader.log.entries[0])
    merge_effects(view.applied, entry)
    for jump in (0, 400, -5000, 0):
        leader.clock.jump_wall(jump)
        stamps.append(take())
        assert view.dependency is None
    stamps += [view.timestamp(), take()]
    assert stamps == sorted(set(stamps))
    assert stamps[-1] <= entry.timestamp
    leader.executor.end()
    leader.executor.begin(term=5)
    assert take() > entry.timestamp
    assert view.dependency is view.forming


def distant_leader() -> Leader:
    leader = Leader()
    leader.executor.distance.observe(0.1, leader.clock.monotonic())
    return leader


def test_entries_follow_each_other_to_a_distant_majority() -> None:
    leader = distant_leader()
    first = leader.write(b"a")
    leader.end_turns()
    second, third = leader.write(b"b"), leader.write(b"c")
    leader.end_turns()
    assert len(leader.log.entries) == 1
    leader.pass_time()
    assert len(leader.log.entries) == 2
    leader.commit(1)
    assert (first.results, second.results) == (["released"], [])
    leader.commit(2)
    assert second.results == third.results == ["released"]


def test_no_entry_follows_one_that_is_overdue() -> None:
    """If the majority is lost, further writes are refused, and their outcome is not unknown."""
    leader = distant_leader()
    first = leader.write(b"a")
    leader.end_turns()
    leader.pass_time()
    leader.wait(0.5)
    second = leader.write(b"b")
    leader.end_turns()
    leader.wait(6)
    assert (first.results, second.results) == (["OUTCOME_UNKNOWN"], ["NO_QUORUM"])


def test_a_batch_with_half_a_request_is_dropped_with_all_that_have_seen_it():
    leader = Leader()
    earlier = leader.write(b"earlier")
    leader.view.put(b"first half", b"v")
    leader.view.spoil()
    failed, later = leader.settle(), leader.read(b"cached elsewhere")
    leader.end_turns()
    assert earlier.results == failed.results == later.results == ["OVERLOAD"]
    assert (leader.log.entries, leader.view.get(b"first half")) == ([], None)
    leader.write()
    leader.end_turns()
    assert len(leader.log.entries) == 1


def test_a_request_that_fails_before_it_writes_costs_the_others_nothing():
    leader = Leader()
    leader.write(b"earlier")
    leader.view.spoil()
    leader.end_turns()
    assert len(leader.log.entries) == 1


class Unencodable:
    def written(self):
        raise MemoryError


def test_a_request_that_cannot_encode_the_record_of_an_earlier_one_costs_the_batch():
    leader = Leader()
    leader.view.put(b"first half", b"v")
    leader.view.put_unwritten(b"second half", Unencodable())
    earlier = leader.settle()
    with pytest.raises(MemoryError):
        leader.view.begin()
    leader.end_turns()
    assert (earlier.results, leader.log.entries) == (["OVERLOAD"], [])


def test_a_request_whose_writes_are_merged_halfway_costs_the_batch():
    class PutsWithoutMemory(dict):
        def update(self, puts):
            self[b"first half"] = puts[b"first half"]
            raise MemoryError

    leader = Leader()
    leader.view.forming.puts = PutsWithoutMemory()
    earlier = leader.write(b"earlier")
    with pytest.raises(MemoryError):
        leader.view.atomically(lambda view: [view.put(key, b"v") for key in (b"first half", b"second half")])
    leader.end_turns()
    assert (earlier.results, leader.log.entries, leader.view.depth) == (["OVERLOAD"], [], 0)


def test_an_error_while_a_large_batch_is_sealed_is_raised_outside_of_its_request():
    leader = Leader()
    errors = [MemoryError()]

    def fail_once():
        if errors:
            raise errors.pop()

    leader.executor.hooks.before_proposal.append(fail_once)
    client = write_much(leader, b"a")
    with pytest.raises(MemoryError):  # the group stops the node
        leader.end_turn()
    leader.executor.seal()
    assert (client.results, leader.log.entries) == (["OVERLOAD"], [])
