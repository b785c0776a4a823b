"""A Raft group on this node: connects the Raft core with the network, the log, the executor and the state.

The Raft core decides what to do, and `process_ready` does it in the order that `raft.ready` requires. Nothing here
waits: the transport queues messages, and separate threads write the log and flush the state. They report their results
with callbacks on the event loop. So a write needs no task of its own and no await.

    front end -> executor -> propose -> [core] -> messages to peers
                                              \\-> log writer -> persisted -> [core] -> committed -> applied -> replies

There is no global state, so a node could have several groups.
"""

from __future__ import annotations

import asyncio
import logging
from collections import deque
from collections.abc import Callable
from dataclasses import replace
from math import inf
from pathlib import Path
from typing import Final

from mypy_extensions import mypyc_attr

from elastickv.errors import Fault, KvError
from elastickv.kv.clients.outages import Outages
from elastickv.kv.cold.fetching import Fetcher
from elastickv.kv.hybrid_clock import milliseconds
from elastickv.kv.replication.executor import Executor
from elastickv.kv.replication.replicator import Lease, ReadRound
from elastickv.kv.time_corrections import CORRECTIONS_KEY, Corrections
from elastickv.kv.views.batch import Batch
from elastickv.long_work import Kind as WorkKind
from elastickv.long_work import Work
from elastickv.raft.node import ProposalDropped
from elastickv.raft.ready import Ready
from elastickv.raft.types import (
    Entry,
    EntryKind,
    Kind,
    Member,
    Message,
    NodeId,
    Role,
)
from elastickv.runtime.disk.backlog import most_unflushed_bytes
from elastickv.runtime.disk.erasing import Eraser
from elastickv.runtime.disk.faults import DiskFaults
from elastickv.runtime.disk.flushing import Flusher
from elastickv.runtime.disk.reserve import Reserve
from elastickv.runtime.disk.truncation import Truncation
from elastickv.runtime.disk.warming import Warming
from elastickv.runtime.full_majority import check_majority
from elastickv.runtime.leadership.elections import ElectionLog
from elastickv.runtime.leadership.fitness import Fitness
from elastickv.runtime.leadership.hidden_pauses import HiddenPauses
from elastickv.runtime.leadership.lags import Lags
from elastickv.runtime.leadership.leaderless import Leaderless
from elastickv.runtime.leadership.round_trips import RoundTrips
from elastickv.runtime.leadership.standing import FollowerReporter
from elastickv.runtime.leadership.succession import Succession
from elastickv.runtime.leadership.transfers import Transfers
from elastickv.runtime.members.acknowledged import AcknowledgedIndexes
from elastickv.runtime.members.bootstrap import Bootstrap
from elastickv.runtime.members.membership import Membership
from elastickv.runtime.members.zones import Zones
from elastickv.runtime.pacing import Pacing
from elastickv.runtime.read_rounds import ReadRounds
from elastickv.runtime.repair.backpressure import Backpressure
from elastickv.runtime.repair.catching_up import CatchingUp
from elastickv.runtime.repair.damaged_log import DamagedLog
from elastickv.runtime.repair.emergency_stop import EmergencyStop
from elastickv.runtime.repair.full_follower import FullFollower
from elastickv.runtime.repair.healing import StateRepair
from elastickv.runtime.repair.making_room import MakingRoom
from elastickv.runtime.repair.old_entries import OldEntries
from elastickv.runtime.repair.preview import Preview
from elastickv.runtime.repair.snapshots import Snapshots
from elastickv.runtime.repair.stragglers import Stragglers
from elastickv.runtime.replica import Replica
from elastickv.runtime.states import Condition
from elastickv.runtime.throttle import Throttle
from elastickv.runtime.waiting import ApplyWaiters
from elastickv.storage.codec import decode_conf_change, effects_in
from elastickv.storage.io.page_loaders import PageLoaders
from elastickv.storage.io.threads import SYSTEM_THREADS, Threads
from elastickv.storage.log.writer import LogWriter
from elastickv.storage.snapshot_file import RecordCheck
from elastickv.transport.base import WRONG_CLUSTER, Hello, PeerTransport, Refusal

_log = logging.getLogger(__name__)

_CHECK_SECONDS: Final = 0.5


@mypyc_attr(allow_interpreted_subclasses=True)
class Group:
    """Owns all objects of a group. Implements `executor.Replicator` and `transport.Inbox`."""

    def __init__(self, replica: Replica, transport: PeerTransport, threads: Threads = SYSTEM_THREADS) -> None:
        """The transport and the threads are arguments, so that the simulation can replace them."""
        self.replica = replica
        self.transport = transport
        clock, loop = replica.clock, replica.loop
        self.executor = Executor(
            replica.view,
            self,
            clock,
            self._soon,
            self._later,
            request_timeout=replica.settings.request_timeout,
            max_inflight_bytes=replica.settings.max_inflight_bytes,
            max_unflushed_bytes=most_unflushed_bytes(replica.settings.memtable_bytes),
        )
        self._emergency_stop = EmergencyStop(replica, self.executor)
        self._pacing = Pacing(replica, self.schedule_processing)
        self.executor.hooks.before_waiting_for_all.append(self._pacing.hurry)
        replica.machine.observe(CORRECTIONS_KEY, self._corrections_applied)
        self.executor.hooks.on_serving.append(self._load_corrections)
        self.executor.hooks.on_not_serving.append(self._load_corrections)
        self.waiting = ApplyWaiters(loop)
        self.rounds = ReadRounds(replica, self.executor, self.schedule_processing, self._post)
        self.membership = Membership(replica, self.executor, transport, self.schedule_processing)
        self.bootstrap = Bootstrap(replica, transport, self._log_created)
        self.writer = LogWriter(
            replica.log,
            loop,
            on_persisted=self._on_persisted,
            on_error=self._on_log_error,
            on_recovered=self._on_log_recovered,
            threads=threads,
            monotonic=clock.monotonic,
        )
        self._page_loaders = PageLoaders(loop, threads, clock.monotonic)
        fetcher = Fetcher(self._page_loaders, clock.stopwatch_ns, self._soon)
        replica.view.cold.start(fetcher, replica.page_faults, replica.view.flushed)
        self.reserve = Reserve(replica, self.executor)
        self.truncation = Truncation(replica, self.writer, self.reserve)
        self.flushing = Flusher(replica, self.executor, self.reserve, self.truncation, threads)
        self._eraser = Eraser(replica, self.flushing)
        self._warming = Warming(replica, threads)
        self.snapshots = Snapshots(
            replica,
            self.flushing,
            self.reserve,
            self.truncation,
            transport,
            self.process_ready,
            self._snapshot_installed,
        )
        self.lags = Lags(replica)
        self.transfers = Transfers(replica, self.schedule_processing)
        self.disk_faults = DiskFaults(replica, self.writer, self.flushing, self.reserve, self._hand_over)
        self.standing = FollowerReporter(replica, transport, self.disk_faults, self.flushing.backlog)
        self.fitness = Fitness(replica, self.lags, self.standing.report)
        self.succession = Succession(replica, self.fitness, self.transfers)
        self._throttle = Throttle(replica, self.executor, self.flushing.backlog, self.fitness)
        self._healing = StateRepair(replica, self.executor, self.succession.hand_over, self.schedule_processing)
        self.damaged_log = DamagedLog(replica, self.writer, self.flushing)
        self.zones = Zones(replica, self.executor)
        self.checks: list[Callable[[], None]] = [self.zones.check, self.damaged_log.check]
        """Called about twice a second."""
        self.on_tick: list[Callable[[float], None]] = []
        """Called at each tick with the monotonic time."""
        self._making_room = MakingRoom(replica, self.flushing, self.writer)
        self._full_follower = FullFollower(replica, self.reserve, transport.connected)
        self.checks += self._making_room.keep_spare_space, self._full_follower.check
        self.stragglers = Stragglers(replica, self.snapshots, self.fitness.is_behind)
        self.catching_up = CatchingUp(replica, self.truncation, self.reserve, self.lags.is_recent)
        self._old_entries = OldEntries(replica, self._later, self.schedule_processing)
        replica.node.pace_reads(self._old_entries.may_read)
        self._preview = Preview(replica, self.membership.configured)
        self._backpressure = Backpressure(
            replica, self.flushing.backlog, self.truncation, self._preview, self.schedule_processing
        )
        self._acknowledged = AcknowledgedIndexes(replica, self.executor)
        self._elections = ElectionLog(replica)
        self.leaderless = Leaderless(replica, transport)
        self.outages = Outages(clock)
        self.round_trips = RoundTrips()
        self._hidden_pauses = HiddenPauses()
        self.stopped = False
        self.leader_changes = 0
        self._last_leader = ""
        self.failed_changes = 0
        """Membership changes that the core refused, or whose outcome is unknown."""
        self._pending: deque[tuple[int, tuple[Message, ...], bool]] = deque()
        """Readies that wait for the log writer: (number, messages to send afterwards, whether it is written)."""
        self._processing_scheduled = False
        self._processing = False
        self._known_leader: tuple[int, NodeId, Role] = (0, "", Role.FOLLOWER)
        self._tick_handle: asyncio.TimerHandle | None = None
        self._ticked_at = 0.0
        self._checked_at = 0.0
        self._forming_at_tick = -1

    # start and stop

    async def start(self, *, bootstrap: bool, members: tuple[Member, ...]) -> None:
        """Start the transport and the timers, and create a cluster if `bootstrap` is set and this node has no data.

        When `members` is empty, this node is the only member.
        """
        replica = self.replica
        if replica.node.last_index and not replica.data_dir.cluster_id:
            self.bootstrap.name_cluster()  # a crash interrupted the creation of the cluster between its two steps
        self.process_ready()  # a copy of a member must know the configuration before it connects to anything
        self._preview.advance(inf)  # a restart must not bring back a revoked password
        await self.transport.start(self)
        self.membership.set_peers()
        self.outages.watch(replica.last_contact, replica.settings.heartbeat_interval)
        self._ticked_at = replica.clock.monotonic()
        self._tick_handle = replica.loop.call_later(replica.settings.tick_interval, self._guarded, self._tick)
        if replica.peers.voters == {replica.settings.node_id}:
            # The only voter need not wait for the election timeout.
            replica.node.campaign()
            self.schedule_processing()
        if not bootstrap:
            return
        if not replica.fresh:
            _log.info(
                "this node has data and ignores the bootstrap flags",
                extra={"cluster": replica.data_dir.cluster_id},
            )
            return
        self.bootstrap.begin(members)

    def _log_created(self) -> None:
        """Begin with the first entry of a new cluster."""
        self.replica.log_created()
        self.replica.node.pace_reads(self._old_entries.may_read)
        self.process_ready()
        self.replica.node.campaign()
        self.process_ready()

    async def stop(self) -> None:
        """Stop the group, flush the state and close all files. The leadership should have been transferred before."""
        replica = self.replica
        if self.stopped:
            return
        replica.begin_to_stop()
        if self._tick_handle is not None:
            self._tick_handle.cancel()
        await self.bootstrap.stop()
        self.executor.end()
        self._pacing.stop()
        await self.transport.stop()
        await self.snapshots.stop()
        await asyncio.to_thread(self.writer.stop)
        await self.flushing.stop()
        await self._warming.stop()
        self._page_loaders.stop()
        self.waiting.close(KvError(Fault.SHUTTING_DOWN))
        self.rounds.fail(Fault.SHUTTING_DOWN)
        self.stopped = True
        replica.close()
        replica.notify()

    # Whatever the event loop calls here may change the Raft core or the executor. After an exception halfway, this node
    # must stop.

    def _guarded(self, work: Callable[[], None]) -> None:
        try:
            work()
        except Exception as error:
            self.replica.on_error(error)

    def _soon(self, work: Callable[[], None]) -> object:
        return self.replica.loop.call_soon(self._guarded, work)

    def _later(self, seconds: float, work: Callable[[], None]) -> object:
        return self.replica.loop.call_later(seconds, self._guarded, work)

    # time

    def _corrections_applied(self, record: bytes | None) -> None:
        # The leader uses a correction as soon as it has executed it. A node that has deleted its state keeps its time.
        if record is not None and not self.executor.serving:
            self.replica.use_corrections(Corrections.decode(record))

    def _load_corrections(self) -> None:
        """Read the time corrections from the view again, because a correction may have been dropped with its batch."""
        self.replica.use_corrections(Corrections.decode(self.replica.view.get(CORRECTIONS_KEY)))

    def _tick(self) -> None:
        replica = self.replica
        if replica.condition is Condition.UNCERTAIN:
            return
        now = replica.clock.monotonic()
        interval = replica.settings.tick_interval
        self._tick_handle = replica.loop.call_later(interval, self._guarded, self._tick)
        self.outages.look(now)
        missed = int((now - self._ticked_at) / interval)
        if missed > 1:
            # The event loop was blocked, and messages that arrived meanwhile have not been read yet. So a follower does
            # not start an election, and a leader sends heartbeats but does not step down.
            missed = min(missed, replica.settings.ticks_per_heartbeat) if replica.node.role is Role.LEADER else 1
        if missed <= 0:
            return
        # The rest of the time counts for the next tick, unless there was a long pause.
        self._ticked_at = now if now - self._ticked_at > 2 * interval else self._ticked_at + missed * interval
        for _ in range(missed):
            replica.node.tick(now, proposing=self._pacing.proposing(now))
            if replica.node.role is not Role.LEADER:
                break
        # Ticks come late on a busy machine, so the clock decides. The ticks show that this process was not paused.
        if replica.node.leader_silence > 0.5 and not replica.answers(replica.node.leader):
            replica.node.report_disconnected(replica.node.leader)  # a staggered election, which starts sooner
        self.leaderless.tick()
        self._healing.tick()
        self._serve_if_leader()
        self.membership.tick(now)
        self.process_ready()
        self.flushing.tick(now)
        self._eraser.tick(now)
        self._warming.tick()
        for on_tick in self.on_tick:
            on_tick(now)
        self._backpressure.tick(self.executor.flush_fails)
        self._throttle.tick(now)
        self.succession.give_way_if_behind()
        check_majority(replica, self.fitness, self.reserve)
        self.standing.update()
        self.snapshots.tick(now)
        self._acknowledged.tick(now)
        self._elections.tick()
        self.lags.tick(now)
        if now - self._checked_at >= _CHECK_SECONDS:
            self._checked_at = now
            self.executor.check_deadlines()
            self.rounds.expire()
            self.stragglers.check(now)
            self.catching_up.check(now)
            self.succession.check(now, may_transfer=self.executor.serving and not self.standing.tasks)
            if self.executor.serving:
                replica.clock.follow_majority(replica.peers.voters)
            replica.clock.check()
            replica.view.cold.check(replica.view.flushed)
            for check in self.checks:
                check()
        # The executor proposes a batch when most clients have joined it. Seal a batch that has been held back since the
        # last tick.
        forming = replica.view.forming
        if forming and forming.sequence == self._forming_at_tick:
            self.executor.seal()
        self._forming_at_tick = forming.sequence if forming else -1
        self.disk_faults.tick(now, serving=self.executor.serving)

    def _hand_over(self, fault: str) -> bool:
        return self.succession.hand_over(fault)

    # identity (transport.Inbox)

    def hello(self) -> Hello:
        return self.replica.hello()

    def cluster_secret(self) -> bytes:
        return self.replica.data_dir.cluster_secret

    def promise(self, founder: NodeId) -> None:
        self.bootstrap.promise(founder)

    def join_cluster(self, cluster_id: str, secret: bytes) -> None:
        self.replica.data_dir.set_cluster(cluster_id, secret)
        _log.info("joined cluster", extra={"cluster": cluster_id})
        self.bootstrap.joined()

    def peer_answered(self, peer: Hello) -> None:
        self.replica.peers.addresses.answered(peer)

    def stranger_called(self, peer: Hello) -> None:
        self.replica.peers.strangers.called(peer, self.replica.clock.monotonic())

    def check_peer(self, peer: Hello, *, calling: bool) -> Refusal | None:
        own = self.replica.data_dir.cluster_id
        if own and peer.cluster_id not in ("", own) and self.transport.connected(peer.node_id):
            # The member with this ID is connected, so this is another node that cannot prove its ID. Do not record it.
            return Refusal(WRONG_CLUSTER, f"{peer.node_id} is already connected as a member of cluster {own}")
        return self.replica.peers.check(peer, calling=calling)

    def peer_refused_us(self, node_id: NodeId, refusal: Refusal) -> None:
        self.membership.refused_us(node_id, refusal)

    def deliver(self, message: Message) -> None:
        if not self.replica.stopping:
            try:
                self._deliver(message)
            except Exception as error:
                self.replica.on_error(error)

    def _deliver(self, message: Message) -> None:
        replica = self.replica
        now = replica.clock.monotonic()
        replica.peers.last_message_at[message.sender] = now
        if message.unix_ms:
            if message.kind is Kind.READ_INDEX_REPLY:
                self.rounds.confirmed(message.context, message.index, message.unix_ms)
                return
            if message.kind is Kind.HEARTBEAT_REPLY:
                self._measure(message, now)
                if message.standing and message.term == replica.node.term:
                    self.succession.heard(message.sender, message.standing)
            self._note_time(message)
        if message.kind is Kind.READ_INDEX:
            if not self.executor.serving and replica.has_old_format:
                return  # the follower asks again, so that it reads only after the entry that raises the format version
            self._pacing.hurry()
            if self.executor.serving and now < replica.node.lease.granted:
                self.rounds.answer(message)
                return
            self.rounds.open_soon()
        elif message.entries and not self._backpressure.admits(message):
            return
        replica.node.step(message)
        self.schedule_processing()

    def _note_time(self, message: Message) -> None:
        clock = self.replica.clock
        if message.kind is not Kind.HEARTBEAT:
            clock.note_member_clock(message.sender, message.unix_ms)
            if message.kind is Kind.VOTE_REPLY and not self.executor.serving:
                clock.note_voters_time(message.sender, message.context)
        elif message.term >= self.replica.node.term:
            self.outages.note_hidden_pause(clock.follow_leader_clock(message.term, message.unix_ms))

    def _measure(self, reply: Message, now: float) -> None:
        replica = self.replica
        round_trip = self.round_trips.answered(reply, now)
        if round_trip is not None and reply.monotonic_ms:
            paused = self._hidden_pauses.measure(reply, now, round_trip, replica.peers.voters)
            if paused and self.executor.serving and reply.term == replica.node.term:
                replica.clock.make_up_for_pause(paused)
                self.outages.note_hidden_pause(paused)
        if seconds := self.round_trips.to_majority(replica.settings.node_id, replica.peers.voters, replica.answers):
            self.executor.distance.observe(seconds, now)

    def unreachable(self, node_id: NodeId) -> None:
        if not self.replica.stopping:
            self.replica.node.report_unreachable(node_id)
            self.succession.lost(node_id)

    def disconnected(self, node_id: NodeId) -> None:
        if not self.replica.stopping:
            self.replica.node.report_disconnected(node_id)
            self.schedule_processing()

    async def make_room(self, message: Message, lacking_bytes: int) -> str:
        if obstacle := await self._making_room.make_room(message, lacking_bytes):
            self._full_follower.snapshot_refused()
        return obstacle

    def last_index(self) -> int:
        return self.replica.node.last_index

    def receiving_snapshot(self, sender: NodeId) -> Work:
        return self.replica.long_work.begin(WorkKind.RECEIVING_SNAPSHOT, sender)

    def check_snapshot(self, directory: Path) -> RecordCheck:
        return RecordCheck(directory)

    def deliver_snapshot(self, message: Message, directory: Path) -> None:
        self.snapshots.arrived(message, directory)

    # work of the Raft core

    def schedule_processing(self) -> None:
        """Process the work of the core at the end of this turn of the event loop."""
        if not self._processing_scheduled:
            self._processing_scheduled = True
            self.replica.loop.call_soon(self._process_scheduled)

    def _process_scheduled(self) -> None:
        self._processing_scheduled = False
        self.process_ready()

    def process_ready(self) -> None:
        """Do all work that the core has ready."""
        replica = self.replica
        if self._processing or self.stopped or replica.condition is Condition.UNCERTAIN:
            return
        if replica.paused:
            # The leader must hear from this node, however long the disk needs to install the snapshot.
            for message in replica.node.take_messages():
                self._post(message)
            return
        self._processing = True
        try:
            while replica.node.has_ready() and not self._is_held_up():
                self._handle(replica.node.ready())
        except Exception as error:
            replica.on_error(error)
            return
        finally:
            self._processing = False
        if replica.log.snapshot_wanted:
            self.snapshots.check_wanted()

    def _is_held_up(self) -> bool:
        return self.replica.paused or self.replica.condition is Condition.UNCERTAIN

    def _handle(self, ready: Ready) -> None:
        for message in ready.messages:
            if message.kind is Kind.SNAPSHOT:
                self.snapshots.send(message)
            else:
                self._post(message)
        if ready.snapshot is not None:
            self.replica.pause()
            self.snapshots.install(ready)
            return
        self.handle_rest(ready)

    def _snapshot_installed(self, ready: Ready) -> None:
        index = self.replica.machine.index
        self.membership.configured()
        self.executor.history_skipped(index)
        self.waiting.skipped_to(index)
        self._full_follower.state_replaced()
        self.replica.resume()
        # This restarts the log after the snapshot; then the core regards the snapshot as applied.
        self.handle_rest(ready)

    def handle_rest(self, ready: Ready) -> None:
        """Process a Ready after its messages were sent and its snapshot was installed."""
        if not ready.must_sync:
            durable = not self._pending
        elif self._pending or ready.snapshot is not None or self.replica.node.role is Role.LEADER:
            self.writer.append(ready.number, ready.hard_state, ready.entries, snapshot=ready.snapshot)
            durable = False
        else:
            # A follower can only answer after it has written the log, so it waits a moment for that.
            durable = self.writer.append_and_wait(ready.number, ready.hard_state, ready.entries)
        if durable:
            self.replica.node.persisted(ready.number)
            for message in ready.messages_after_append:
                self._post(message)
        else:
            self._pending.append((ready.number, ready.messages_after_append, ready.must_sync))
        if ready.role_changed:
            self._role_changed()
        if ready.committed:
            self._apply(ready.committed)
        for state in ready.read_states:
            self.rounds.confirmed(state.context, state.index)

    def _on_persisted(self, number: int) -> None:
        if self.replica.condition is not Condition.UNCERTAIN:
            try:
                self._continue_after(number)
            except Exception as error:
                self.replica.on_error(error)

    def _continue_after(self, number: int) -> None:
        """Send the messages that have waited until the Ready with this number is on disk."""
        pending = self._pending
        self.replica.node.persisted(number)
        while pending and (pending[0][0] <= number or not pending[0][2]):
            done, messages, _ = pending.popleft()
            if done > number:
                self.replica.node.persisted(done)
            for message in messages:
                self._post(message)
        self.process_ready()

    def _post(self, message: Message) -> None:
        kind = message.kind
        if kind is Kind.HEARTBEAT:
            self.round_trips.sent(message, self.replica.clock.monotonic())
        if kind is Kind.HEARTBEAT or kind is Kind.READ_INDEX_REPLY:
            if self.executor.serving:  # before that, this leader may not know the cluster time
                message = replace(message, unix_ms=self.replica.clock.steady_ms())
        elif kind is Kind.HEARTBEAT_REPLY:
            clock = self.replica.clock
            now_ms = int(clock.monotonic() * 1000)
            message = replace(message, unix_ms=clock.machine_ms(), standing=self.standing.encoded, monotonic_ms=now_ms)
        elif kind is Kind.VOTE_REPLY:
            clock = self.replica.clock
            message = replace(message, unix_ms=clock.machine_ms(), context=clock.time_for_candidate())
        elif kind is Kind.PRE_VOTE_REPLY:
            message = replace(message, unix_ms=self.replica.clock.machine_ms())
        self.transport.post(message)

    def _on_log_error(self, error: Exception) -> None:
        if isinstance(error, KvError) and error.fault is Fault.DISK_FULL:
            self.reserve.log_refused(error)
        else:
            _log.critical("the log cannot be written; this node stops", exc_info=error)
            self.replica.fatal(f"the log cannot be written: {error}")

    def _on_log_recovered(self) -> None:
        _log.info("the log can be written again")
        self.reserve.log_recovered()

    def _apply(self, entries: tuple[Entry, ...]) -> None:
        replica = self.replica
        executor, machine = self.executor, replica.machine
        done: list[Batch] = []
        for entry in entries:
            index, term = entry.index, entry.term
            if entry.kind is EntryKind.CONFIG:
                if not replica.lacks_metadata:  # otherwise the previous configuration is unknown
                    self._apply_config(entry)
                machine.apply_data(index, term, effects_in(entry))
            else:
                own = executor.take_own(index, term) if entry.data else None
                if own is not None:
                    machine.apply_batch(index, term, *own)
                    done.append(own[0])
                else:
                    machine.apply_data(index, term, entry.data)
            if executor.has_orphans:
                executor.entry_applied(index, term)
        replica.node.applied_to(machine.index)
        self.flushing.note_applied(machine.index, sum([len(entry.data) for entry in entries]))
        self.waiting.applied(machine.index, entries)
        self.rounds.applied()
        self._serve_if_leader()
        if not executor.serving:
            self._backpressure.after_applying()
        for batch in done:
            executor.committed(batch)

    def _serve_if_leader(self) -> None:
        """Begin to execute commands, when this node is the leader, has a supported format and knows the time."""
        executor, replica = self.executor, self.replica
        node, machine, voters = replica.node, replica.machine, replica.peers.voters
        if executor.serving or not node.leader_ready or machine.index < node.noop_index or replica.awaits_snapshot:
            return
        if replica.has_old_format:
            self.membership.raise_format()
            return  # `_apply` repeats this
        if not replica.clock.may_begin(node.term, voters):
            return  # `_tick` repeats this
        _log.info("this node is the leader", extra={"term": node.term})
        newest_ms = milliseconds(replica.view.last_timestamp)
        replica.clock.begin_as_leader(node.term, voters, newest_ms, machine.timestamp_term)
        executor.begin(node.term)
        self.membership.record(replica.clock.monotonic())  # before an administrator can change the members
        replica.notify()

    def _apply_config(self, entry: Entry) -> None:
        replica = self.replica
        change = decode_conf_change(entry.data)
        try:
            replica.conf_state = replica.node.apply_conf_change(change)
        except ValueError as error:
            # All nodes refuse the change, so their configurations stay equal.
            _log.error("a configuration change is invalid and has no effect: %s", error, extra={"index": entry.index})
        replica.conf_index = entry.index
        self.membership.configured()

    def _role_changed(self) -> None:
        node = self.replica.node
        known = (node.term, node.leader, node.role)
        former, self._known_leader = self._known_leader, known
        if known[1] and known[1] != self._last_leader:
            self._last_leader = known[1]
            self.leader_changes += 1
            _log.info("the leader is %s", node.leader, extra={"term": node.term})
        if self.executor.serving and (node.role is not Role.LEADER or not node.leader_ready):
            _log.info("this node is no longer the leader", extra={"term": node.term})
            self.executor.end()
        if known[:2] != former[:2]:
            self.rounds.fail(Fault.NOT_LEADER)  # the former leader may not answer any more
        self.succession.role_changed()
        self.replica.notify()

    @property
    def proposals_failed(self) -> int:
        return self.executor.failed_batches + self.failed_changes

    # executor.Replicator

    def propose(self, data: bytes) -> int:
        if self.replica.condition is not Condition.SOUND:
            raise KvError(Fault.NOT_LEADER)
        index = self.replica.node.last_index + 1
        try:
            return self._pacing.propose(data)
        except ProposalDropped as dropped:
            raise self.replica.dropped(dropped) from dropped
        except Exception as error:
            self.replica.on_error(error)
            if self.replica.node.last_index < index:
                raise KvError(Fault.NOT_LEADER) from error
            return index  # the entry is in the log, so the executor must not take it for refused

    def replicate(self) -> None:
        # The event loop reads from all clients before it calls a scheduled function, so do not wait for that. But a
        # command may be running, and entries may only be applied after it. So whatever lets the core commit entries,
        # such as a message, must schedule the processing.
        if not self._processing_scheduled:
            self.process_ready()

    def proposals_paused(self) -> bool:
        return bool(self.replica.node.transferring)

    @property
    def lease(self) -> Lease:
        return self.replica.node.lease

    def begin_read(self, round: ReadRound) -> bool:
        return not self.replica.awaits_snapshot and self.rounds.start(round)
