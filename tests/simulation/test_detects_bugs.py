"""Checks that the simulation detects bugs that real implementations of Raft have had.

Each test injects one bug into a node, and runs the simulation until a seed ends with a `Violation`: a broken invariant,
a history that is not linearizable, a node that stops, or a cluster that does not recover.
"""

import os
import random
from collections import deque
from collections.abc import Callable, Iterable, Sequence
from dataclasses import replace
from typing import Any

import pytest

from elastickv.errors import Fault, KvError
from elastickv.kv.ports import Digest
from elastickv.kv.replication.executor import Executor
from elastickv.kv.views.view import View
from elastickv.raft import candidate, follower, leader, membership, quorum, replication, voter
from elastickv.raft.core import Core
from elastickv.raft.lease import Lease
from elastickv.raft.log import RaftLog
from elastickv.raft.node import RawNode
from elastickv.raft.progress import Progress
from elastickv.raft.ready import Ready
from elastickv.raft.types import Entry, EntryKind, HardState, Kind, Message, NodeId, Role
from elastickv.redis_api.commands import info
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.housekeeping import Housekeeping
from elastickv.redis_api.values.database import Database, Databases
from elastickv.runtime import replica as replica_module
from elastickv.runtime import status
from elastickv.runtime.cluster_clock import ClusterClock
from elastickv.runtime.copies import past_state
from elastickv.runtime.disk.faults import DiskFaults
from elastickv.runtime.disk.flushing import Flusher
from elastickv.runtime.disk.reserve import Reserve
from elastickv.runtime.group import Group
from elastickv.runtime.identity import addresses
from elastickv.runtime.identity.peers import Peers
from elastickv.runtime.identity.upgrades import next_upgrade
from elastickv.runtime.operations import copies
from elastickv.runtime.replica import Replica
from elastickv.runtime.settings import GroupSettings
from elastickv.storage.log import segment as log_segment
from elastickv.storage.log.disk_log import DiskLog
from elastickv.storage.log.writer import LogWriter
from elastickv.transport.base import Hello, Refusal
from tests.kit.compiled import needs_source
from tests.kit.sim.cluster import Cluster
from tests.kit.sim.loop import NodeClock
from tests.kit.sim.pinned import pin_bug
from tests.kit.sim.profile import draw
from tests.kit.sim.runner import SECONDS, first_violation, founders

Injection = Callable[[pytest.MonkeyPatch], None]
BUGS: dict[str, tuple[Injection, int, dict[str, Any]]] = {}
SEEDS = range(1000)
"""The seeds that may find an injected bug."""
FAST = {"voters": 3, "delay_seconds": 0.002, "disk_seconds": 0.0001, "reordering": 0.0}
LEASES = {**FAST, "lease_reads": True, "reads": 1.0, "clients": 1, "think_seconds": 0.3, "fault_seconds": 2.5}
"""Without writes any node can win an election, and between rare faults there is a leader with a lease."""
WRITES = {"voters": 3, "reads": 0.3, "fault_seconds": 1.5, "log_retain": 500, "think_seconds": 0.1}
"""Leaders that are cut off get entries that the others lack, and no snapshot replaces these."""


def inject(seed: int, *faults: str, **changes: Any) -> Callable[[Injection], Injection]:
    """Declare a function that injects a bug.

    `seed` has found it and is tried first, which saves time. If it no longer finds it, the test tries all SEEDS
    (`tests.kit.sim.pinned`).

    `faults` are the only kinds of faults in the run, and `changes` are other settings of the profile. About one in a
    hundred ordinary seeds would find the bug as well, but that would take too long here.
    """

    def declare(function: Injection) -> Injection:
        profile = {"faults": faults, "loss": 0.0, "reads": 0.95, "redis": False, **changes} if faults else changes
        BUGS[function.__name__] = (function, seed, profile)
        return function

    return declare


# -- bugs outside the core --------------------------------------------------------------------------------------------


@inject(0)
def acknowledgements_are_sent_before_the_write_to_disk(monkeypatch: pytest.MonkeyPatch) -> None:
    original = Group.handle_rest

    def handle_rest(group: Group, ready: Ready) -> None:
        for message in ready.messages_after_append:
            group.transport.post(message)
        original(group, replace(ready, messages_after_append=()))

    monkeypatch.setattr(Group, "handle_rest", handle_rest)


@inject(0)
def the_vote_is_not_written(monkeypatch: pytest.MonkeyPatch) -> None:
    original = Group.handle_rest

    def handle_rest(group: Group, ready: Ready) -> None:
        if ready.hard_state is not None:
            ready = replace(ready, hard_state=replace(ready.hard_state, vote=""))
        original(group, ready)

    monkeypatch.setattr(Group, "handle_rest", handle_rest)


@inject(0)
def the_term_is_not_synced(monkeypatch: pytest.MonkeyPatch) -> None:
    """The log keeps a new term and vote in memory."""
    original = DiskLog.persist

    def persist(log: DiskLog, hard_state: HardState | None, entries: Sequence[Entry] = (), **options: object) -> None:
        if hard_state is not None and not entries and options.get("snapshot") is None:
            log._hard_state = hard_state
        else:
            original(log, hard_state, entries, **options)

    monkeypatch.setattr(DiskLog, "persist", persist)


@inject(2)
def the_log_is_not_synced(monkeypatch: pytest.MonkeyPatch) -> None:
    class WithoutSync:
        def __getattr__(self, name: str) -> object:
            return getattr(os, name)

        def fdatasync(self, descriptor: int) -> None:
            pass

    monkeypatch.setattr(log_segment, "os", WithoutSync())


@inject(2)
def writes_are_reported_before_they_are_durable(monkeypatch: pytest.MonkeyPatch) -> None:
    original = LogWriter.append

    def append(writer: LogWriter, number: int, *arguments: object, **options: object) -> None:
        original(writer, number, *arguments, **options)
        if options.get("snapshot") is None:
            writer._loop.call_soon(writer._on_persisted, number)

    monkeypatch.setattr(LogWriter, "append", append)


@inject(4, "paused_voters", **LEASES)
def missed_ticks_are_executed_after_a_pause(monkeypatch: pytest.MonkeyPatch) -> None:
    """After a pause, a voter first answers the heartbeats in its buffers. Then the missed ticks make it believe that it
    has not heard from the leader for a long time."""
    original = Group._tick

    def tick(group: Group) -> None:
        now = group.replica.clock.monotonic()
        for _ in range(int((now - group._ticked_at) / group.replica.settings.tick_interval) - 1):
            group.replica.node.tick(now)
            group.process_ready()
        original(group)

    monkeypatch.setattr(Group, "_tick", tick)


@inject(0, "crash", "transfer", voters=3, fault_seconds=0.6, redis=True, keys=1, think_seconds=0.03, delay_seconds=0.04)
def the_leader_serves_before_its_no_op_is_applied(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Lease, "granted", property(lambda lease: lease.until, lambda lease, value: None))
    original = Group._role_changed

    def role_changed(group: Group) -> None:
        original(group)
        if group.replica.node.role is Role.LEADER and not group.executor.serving:
            group.executor.begin(group.replica.node.term)

    monkeypatch.setattr(Group, "_role_changed", role_changed)


@inject(0, "lose_disk", "partition", "crash")
def a_member_with_a_new_disk_is_accepted(monkeypatch: pytest.MonkeyPatch) -> None:
    original = Peers._reason_to_refuse

    def reason_to_refuse(peers: Peers, peer: Hello) -> Refusal | None:
        member = peers.members.get(peer.node_id)
        return original(peers, replace(peer, instance=member.instance) if member is not None else peer)

    monkeypatch.setattr(Peers, "_reason_to_refuse", reason_to_refuse)


@inject(12, "lease_expiry", "pace", **LEASES)
def clock_speeds_differ_more_than_the_lease_allows(monkeypatch: pytest.MonkeyPatch) -> None:
    original = NodeClock.set_pace
    monkeypatch.setattr(NodeClock, "set_pace", lambda clock, pace: original(clock, 1.0 + 15 * (pace - 1.0)))


@inject(6, "lose_log", "crash", "isolate_leader")
def a_lost_log_is_not_noticed(monkeypatch: pytest.MonkeyPatch) -> None:
    """The member continues as if it had never voted and never acknowledged anything."""
    monkeypatch.setattr(replica_module, "lost_part", lambda *_: "")


@inject(6, "transfer", redis=True, time_corrections=True)
def the_time_is_set_back_before_expired_keys_are_deleted(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Housekeeping, "_expire_all", lambda *_: True)


@inject(0, "wall_clock", redis=True)
def keys_expire_by_the_wall_clock_of_the_leader(monkeypatch: pytest.MonkeyPatch) -> None:
    original = ClusterClock._set

    def set_(clock: ClusterClock, rate: float, start: float) -> None:
        original(clock, rate, start)
        clock.wall_ms = clock._machine.wall_ms

    monkeypatch.setattr(ClusterClock, "_set", set_)


@inject(1, "scarce_disk", reads=0.3, think_seconds=0.05, voters=3)
def a_full_disk_refuses_deletions(monkeypatch: pytest.MonkeyPatch) -> None:
    original = Reserve._set_problem

    def set_problem(reserve: Reserve, problem: str) -> None:
        original(reserve, problem)
        reserve._executor.refusal = KvError(Fault.DISK_FULL, problem) if problem else None

    monkeypatch.setattr(Reserve, "_set_problem", set_problem)


@inject(4, "crash", reads=0.3)
def an_entry_may_have_any_size(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(View, "check_size", lambda view, size=-1: None)


@inject(0, "crash", redis=True)
def info_on_a_new_node_invents_the_hash_seed(monkeypatch: pytest.MonkeyPatch) -> None:
    def counted(call: Call) -> list[Database]:
        databases = Databases(call.view, 16, random.Random(0))
        writable, call.view.writable = call.view.writable, True
        databases.load()
        call.view.writable = writable
        return databases.numbered

    monkeypatch.setattr(info, "databases_with_sizes", counted)


@inject(1, "pace", redis=True, delay_seconds=0.01, disk_seconds=0.03)
def a_follower_decides_that_a_key_has_expired(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(View, "confirm_expiry", View.depend_on_all)


@inject(1, "copy")
def a_copy_of_a_member_is_accepted(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(addresses, "same_address", lambda one, other: True)


@inject(0, "false_blame")
def a_node_believes_every_claim_that_it_has_lost_entries(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(RawNode, "lacks_acknowledged_entry", True)


@inject(0, "paused_machine", lease_reads=False)
def a_lease_is_used_although_clocks_may_stop(monkeypatch: pytest.MonkeyPatch) -> None:
    original = GroupSettings.raft_config
    monkeypatch.setattr(GroupSettings, "raft_config", lambda settings: original(replace(settings, lease_reads=True)))


@inject(3, "hanging_sync", reads=0.5)
def a_leader_whose_syncs_hang_stays_the_leader(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(DiskFaults, "_yield_leadership", lambda faults, now: None)


@inject(1, "hanging_sync", reads=0.5)
def a_follower_syncs_on_its_event_loop(monkeypatch: pytest.MonkeyPatch) -> None:
    def append_and_wait(writer: LogWriter, number: int, hard_state: HardState | None, entries: Sequence[Entry]) -> bool:
        if writer._unfinished:
            writer.append(number, hard_state, entries)
            return False
        writer._log.persist(hard_state, entries)
        return True

    monkeypatch.setattr(LogWriter, "append_and_wait", append_and_wait)


# -- replies that are sent too early ----------------------------------------------------------------------------------


@inject(3)
def a_lease_read_does_not_wait_for_the_write_that_it_saw(monkeypatch: pytest.MonkeyPatch) -> None:
    original = Executor.settle

    def settle(executor: Executor) -> object:
        forming = executor.view.forming
        if executor.view.dependency is not None and not forming.puts and not forming.ranges:
            executor.view.dependency = None
            return None
        return original(executor)

    monkeypatch.setattr(Executor, "settle", settle)


@inject(29)
def a_former_leader_reports_logged_writes_as_not_executed(monkeypatch: pytest.MonkeyPatch) -> None:
    """The next leader may still commit these writes."""
    original = Executor.end

    def end(executor: Executor) -> None:
        for logged in executor._logged:
            for waiter in logged.batch.waiters:
                waiter.fail(logged.batch, KvError(Fault.NOT_LEADER))
        original(executor)

    monkeypatch.setattr(Executor, "end", end)


# -- missing rules of Raft --------------------------------------------------------------------------------------------


@inject(7)
def entries_of_older_terms_are_committed_by_counting(monkeypatch: pytest.MonkeyPatch) -> None:
    """Thesis 3.6.2, figure 3.7."""

    def maybe_commit(log: RaftLog, index: int, term: int) -> bool:
        if index <= log.committed:
            return False
        log.committed = index
        return True

    monkeypatch.setattr(RaftLog, "maybe_commit", maybe_commit)


@inject(2)
def conflicting_entries_are_not_removed(monkeypatch: pytest.MonkeyPatch) -> None:
    """Thesis 3.5: existing entries stay, whatever their term."""

    def find_conflict(log: RaftLog, entries: tuple[Entry, ...]) -> int:
        return next((entry.index for entry in entries if entry.index > log.last_index), 0)

    monkeypatch.setattr(RaftLog, "find_conflict", find_conflict)


@inject(18, "isolate_leader", "repeated_leader_loss", **WRITES)
def the_previous_entry_is_not_compared(monkeypatch: pytest.MonkeyPatch) -> None:
    original = RaftLog.maybe_append

    def maybe_append(
        log: RaftLog, prev_index: int, prev_term: int, commit: int, entries: tuple[Entry, ...]
    ) -> int | None:
        if log.first_index <= prev_index <= log.last_index:
            prev_term = log.term(prev_index)
        return original(log, prev_index, prev_term, commit, entries)

    monkeypatch.setattr(RaftLog, "maybe_append", maybe_append)


@inject(25, "isolate_leader", "crash", **WRITES)
def a_voter_does_not_compare_logs(monkeypatch: pytest.MonkeyPatch) -> None:
    """Thesis 3.6.1."""
    monkeypatch.setattr(RaftLog, "is_up_to_date", lambda log, index, term: True)


@inject(56, "isolate_leader", "repeated_leader_loss", **WRITES)
def a_heartbeat_commits_entries_that_may_differ(monkeypatch: pytest.MonkeyPatch) -> None:
    original = Core.send

    def send(core: Core, message: Message) -> None:
        if message.kind is Kind.HEARTBEAT:
            message = replace(message, commit=core.log.committed)
        original(core, message)

    monkeypatch.setattr(Core, "send", send)


@inject(2)
def the_leader_counts_itself_before_its_write_is_durable(monkeypatch: pytest.MonkeyPatch) -> None:
    original = Core.append

    def append(core: Core, data: bytes, kind: EntryKind) -> int:
        index = original(core, data, kind)
        core.tracker.progress[core.id].match = index
        return index

    monkeypatch.setattr(Core, "append", append)


@inject(42, "lease_expiry", **LEASES)
def the_lease_is_used_after_a_leadership_transfer(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(Lease, "void", lambda lease: None)


@inject(0, "lease_expiry", **LEASES)
def voters_do_not_respect_the_lease(monkeypatch: pytest.MonkeyPatch) -> None:
    """Thesis 4.2.3 and 6.4.1."""
    monkeypatch.setattr(voter, "must_ignore", lambda core, message: False)


@inject(28, "lease_expiry", **LEASES)
def a_voter_ignores_the_lease_after_a_restart(monkeypatch: pytest.MonkeyPatch) -> None:
    original = Core.__init__

    def init(core: Core, *arguments: object) -> None:
        original(core, *arguments)
        core.ticks_since_leader = core.config.election_ticks

    monkeypatch.setattr(Core, "__init__", init)


@inject(0, "reset", **LEASES)
def a_voter_ignores_the_lease_after_the_leader_has_disconnected(monkeypatch: pytest.MonkeyPatch) -> None:
    """Only the connection may have failed."""
    original = candidate.leader_disconnected

    def leader_disconnected(core: Core, leader: NodeId) -> None:
        if core.leader == leader:
            core.ticks_since_leader = core.config.election_ticks
        original(core, leader)

    monkeypatch.setattr(candidate, "leader_disconnected", leader_disconnected)


@inject(5, "paused_leader", **LEASES | {"delay_seconds": 0.04})
def the_lease_begins_when_the_reply_arrives(monkeypatch: pytest.MonkeyPatch) -> None:
    original = replication.acknowledge_round

    def acknowledge_round(core: Core, progress: Progress, number: int) -> None:
        # As if every unconfirmed round had been sent just now.
        core.lease._unconfirmed = deque((each, core.now) for each, _ in core.lease._unconfirmed)
        original(core, progress, number)

    monkeypatch.setattr(replication, "acknowledge_round", acknowledge_round)


@inject(33, "paused_leader", "reset", reads=0.6, keys=1, think_seconds=0.05, fault_seconds=1.5, **FAST)
def a_read_index_is_given_without_asking_a_majority(monkeypatch: pytest.MonkeyPatch) -> None:
    def add_read(core: Core, requester: NodeId, context: bytes) -> None:
        if core.leader_ready:
            core.reads.add(requester, context, core.log.committed)
            core.reads.open_round()
            replication.finish_reads(core, core.reads.number)

    monkeypatch.setattr(leader, "add_read", add_read)


@inject(
    1,
    "crash",
    voters=3,
    fault_seconds=1.0,
    down_seconds=0.1,
    reads=0.5,
    think_seconds=0.03,
    delay_seconds=0.04,
    max_append_bytes=1,
    disk_seconds=0.03,
)
def a_read_index_is_given_before_the_no_op_is_committed(monkeypatch: pytest.MonkeyPatch) -> None:
    def add_read(core: Core, requester: NodeId, context: bytes) -> None:
        core.reads.add(requester, context, core.log.committed)

    monkeypatch.setattr(leader, "add_read", add_read)


@inject(1, "member", "isolate_leader")
def two_changes_of_membership_at_once(monkeypatch: pytest.MonkeyPatch) -> None:
    """Thesis 4.1."""

    def propose_config(core: Core, data: bytes) -> int:
        leader._check_may_append(core, len(data))
        return leader._append_config(core, data)

    monkeypatch.setattr(leader, "propose_config", propose_config)


@inject(6, "member", "partition")
def a_joint_configuration_needs_only_one_majority(monkeypatch: pytest.MonkeyPatch) -> None:
    """Thesis 4.3."""
    monkeypatch.setattr(
        quorum, "joint_agreed", lambda incoming, outgoing, value: quorum.majority_agreed(incoming, value)
    )
    monkeypatch.setattr(quorum, "joint_vote", lambda incoming, outgoing, votes: quorum.majority_vote(incoming, votes))


@inject(1, "member", "snapshot", reads=0.3, snapshot_entries=1, log_retain=0, flush_seconds=0.3)
def a_snapshot_does_not_change_the_configuration(monkeypatch: pytest.MonkeyPatch) -> None:
    original = follower._restore

    def restore(core: Core, snapshot: object) -> bool:
        adopt = Core.adopt_config
        monkeypatch.setattr(Core, "adopt_config", lambda core, config: None)
        try:
            return original(core, snapshot)
        finally:
            monkeypatch.setattr(Core, "adopt_config", adopt)

    monkeypatch.setattr(follower, "_restore", restore)


@inject(0, "member", fault_seconds=0.25)
def a_change_of_membership_is_applied_twice(monkeypatch: pytest.MonkeyPatch) -> None:
    """The second time, this leaves a joint configuration too early."""
    original = membership.apply

    def apply(core: Core, change: object) -> object:
        state = original(core, change)
        if core.tracker.config.joint:
            from elastickv.raft.types import ConfChange

            state = original(core, ConfChange())
        return state

    monkeypatch.setattr(membership, "apply", apply)


@inject(8)
def some_entries_are_applied_twice(monkeypatch: pytest.MonkeyPatch) -> None:
    original = RaftLog.take_committed

    def take_committed(log: RaftLog) -> tuple[Entry, ...]:
        entries = original(log)
        if entries and entries[-1].index % 50 == 0:
            log.applying -= 1
        return entries

    monkeypatch.setattr(RaftLog, "take_committed", take_committed)


# -- upgrades ---------------------------------------------------------------------------------------------------------


@inject(9, upgrades=True)
def an_upgrade_is_finalized_while_members_run_the_old_release(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(status, "next_upgrade", lambda *facts: replace(next_upgrade(*facts), obstacle=""))


@inject(4, upgrades=True)
def a_digest_lacks_the_first_entry_after_the_flushed_state(monkeypatch: pytest.MonkeyPatch) -> None:
    original = past_state._changes
    monkeypatch.setattr(past_state, "_changes", lambda log, first, *rest: original(log, first + 1, *rest))


@inject(1, upgrades=True)
def a_digest_does_not_consider_a_flush_in_progress(monkeypatch: pytest.MonkeyPatch) -> None:
    original = copies.digest_at

    async def digest_at(replica: Replica, flushing: Flusher, reserve, index: int) -> Digest:
        flushing.written_index = flushing.flushed_index
        return await original(replica, flushing, reserve, index)

    monkeypatch.setattr(copies, "digest_at", digest_at)


# -- the test ---------------------------------------------------------------------------------------------------------


def build(seed: int, changes: dict[str, Any]) -> Cluster:
    cluster = Cluster(seed, profile=replace(draw(random.Random(seed), founders(seed), SECONDS), **changes))
    # With drawn values, each new threshold would change which seeds find the bugs.
    cluster.thresholds, cluster.entry_bytes = {}, 16 << 10
    return cluster


def first_failure(seeds: Iterable[int], changes: dict[str, Any]) -> tuple[int, str] | None:
    return first_violation(build(seed, changes) for seed in seeds)


@pytest.mark.timeout(1800)
@needs_source
@pytest.mark.parametrize("name", BUGS)
def test_the_simulation_finds_the_bug(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    function, seed, changes = BUGS[name]
    function(monkeypatch)
    found = first_failure([seed, *SEEDS], changes)
    assert found is not None, f"{name} was not noticed in {len(SEEDS)} seeds"
    pin_bug(function, found[0])


@pytest.mark.slow
@pytest.mark.parametrize("name", BUGS)
def test_without_the_bug_the_same_seed_passes(name: str) -> None:
    _, seed, changes = BUGS[name]
    assert first_failure([seed], changes) is None
