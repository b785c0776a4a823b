"""Sends snapshots to followers that need truncated log entries, and installs received ones.

A snapshot is a compact copy of the engine at one applied index. It is only taken when a follower needs it, because a
restart uses the engine itself. It is read from the engine while it is sent (`outgoing_snapshot`). Meanwhile the file of
the state grows (`disk.growth`). A transfer that cannot be set aside is ended when it stalls. Transfers that have failed
are repeated after longer and longer pauses.

To install a snapshot, the group pauses, waits for the flusher, replaces the state atomically and restarts the log after
the snapshot. `Replica` completes this after a crash.
"""

from __future__ import annotations

import asyncio
import logging
import shutil
from collections.abc import Callable, Collection
from dataclasses import dataclass
from pathlib import Path

from elastickv.errors import Fault, KvError
from elastickv.long_work import Kind
from elastickv.marks import reached
from elastickv.observability.texts import progress_text
from elastickv.problems import NO_PROBLEM, Code, Problem
from elastickv.process.retrying import pause_after
from elastickv.raft.ready import Ready
from elastickv.raft.types import Message, NodeId, Role, SnapshotMeta
from elastickv.runtime.disk.flushing import Flusher
from elastickv.runtime.disk.growth import Growth
from elastickv.runtime.disk.reserve import Reserve
from elastickv.runtime.disk.truncation import Truncation
from elastickv.runtime.repair.outgoing_snapshot import OutgoingSnapshot
from elastickv.runtime.replica import Replica
from elastickv.storage.snapshot_file import install
from elastickv.transport.base import PeerTransport

_log = logging.getLogger(__name__)

_KEEP_SECONDS = 60.0
"""For this time after a transfer, the log keeps the entries that follow the snapshot."""
_STALL_SECONDS = 20.0
"""A snapshot that is not read for this time must not let the state grow much."""
_SILENT_SECONDS = 10.0
"""After this time without progress, a transfer no longer counts as under way."""
_FIRST_PAUSE_SECONDS = 0.25
_LONGEST_SEND_PAUSE_SECONDS = 8.0
_LONGEST_COPY_PAUSE_SECONDS = 60.0
_SPACE_PAUSE_SECONDS = 1.0
_USUAL_ATTEMPTS = 2
"""How many transfers are normal: a member that restarts during a transfer needs a second transfer."""
_NOT_DELIVERED = Problem(Code.SNAPSHOT_NOT_DELIVERED, "the transfer of the snapshot failed")


class _NoSpace(KvError):
    """A snapshot was not taken, because the state cannot grow while it is sent."""


@dataclass(slots=True)
class _Attempts:
    """The transfers to a member since it last followed the log."""

    count: int = 0
    failure: Problem = NO_PROBLEM
    """Why the last transfer has failed; empty when it has succeeded."""
    ended_at: float = 0.0
    index: int = 0
    """The index of the last snapshot."""
    broken_transfers: int = 0
    """How many transfers have failed after the member had accepted them."""
    furthest_bytes: int = 0
    """The furthest position that a broken transfer has reached."""


@dataclass(slots=True)
class _Taken:
    """A snapshot that has not been sent completely."""

    snapshot: OutgoingSnapshot
    growth: Growth
    taken_at: float
    closed: bool = False
    setting_aside: asyncio.Future[bool] | None = None
    """Whether the rest of the snapshot has moved to a scratch file."""

    @property
    def holds_pages(self) -> bool:
        """Whether the state goes on growing because of this snapshot."""
        return self.setting_aside is None or (self.setting_aside.done() and not self.setting_aside.result())

    @property
    def should_set_aside(self) -> bool:
        """While the receiver only checks the records, any growth is a reason."""
        size_bytes, growth = self.snapshot.bytes_to_set_aside, self.growth
        if not size_bytes or self.setting_aside is not None:
            return False
        is_sent = self.snapshot.work.progress().step == "checking"
        return (growth.is_large or (is_sent and growth.is_noticeable)) and growth.can_set_aside(size_bytes)

    @property
    def idle_seconds(self) -> float:
        return self.snapshot.work.progress().idle_seconds


class Snapshots:
    def __init__(
        self,
        replica: Replica,
        flushing: Flusher,
        reserve: Reserve,
        truncation: Truncation,
        transport: PeerTransport,
        process: Callable[[], None],
        installed: Callable[[Ready], None],
    ) -> None:
        """`process` does the work of the Raft core; `installed` is called when the snapshot of a Ready has
        replaced the state."""
        self._replica = replica
        self._flushing = flushing
        self._reserve = reserve
        self._truncation = truncation
        self._transport = transport
        self._process = process
        self._on_installed = installed
        self.meta: SnapshotMeta | None = None
        """The latest snapshot, until the log is truncated beyond it."""
        self._offered: _Taken | None = None
        """The snapshot for the next follower that needs one."""
        self._sending: dict[NodeId, _Taken] = {}
        self._closing: set[asyncio.Future[None]] = set()
        self._taken_count = 0
        self._pausing: set[NodeId] = set()
        self._delivered: dict[NodeId, tuple[int, float]] = {}
        """The index of the snapshot that a member has received recently, and when."""
        self._outgrown = False
        """Whether a transfer was ended because the state needed the space."""
        self._making: asyncio.Task[None] | None = None
        self._arrived: dict[tuple[int, int], Path] = {}
        self._installing: asyncio.Task[None] | None = None
        self._retry_at = 0.0
        self._failed_copies = 0
        self._copy_failure = NO_PROBLEM
        self._attempts: dict[NodeId, _Attempts] = {}
        self.installed = 0
        self.sent = 0

    async def stop(self) -> None:
        for task in (self._making, self._installing):
            if task is not None:
                await asyncio.gather(task, return_exceptions=True)
        for taken in filter(None, (self._offered, *self._sending.values())):
            self._close(taken)
        await asyncio.gather(*self._closing, return_exceptions=True)

    def tick(self, now: float) -> None:
        if self.meta is not None and self.meta.index + 1 < self._replica.log.first_index():
            self.meta = None
        if self._offered is not None and now - self._offered.taken_at > 2 * self._replica.settings.election_timeout:
            self._withdraw()  # the follower has not asked again
        for taken in self._sending.values():
            if not taken.closed and (reason := self._reason_to_end(taken)):
                self._close(taken, reason)
            elif not taken.closed and taken.should_set_aside:
                taken.setting_aside = self._replica.loop.run_in_executor(None, taken.snapshot.set_aside)
        if self._delivered:
            seconds = 0 if self._reserve.problem else _KEEP_SECONDS  # the kept entries would use up the reserve
            self._delivered = {
                peer: delivery for peer, delivery in self._delivered.items() if now - delivery[1] < seconds
            }
            self._keep_entries()

    def _reason_to_end(self, taken: _Taken) -> str:
        replica = self._replica
        if replica.node.role is not Role.LEADER or replica.paused or replica.damage:
            return f"{replica.settings.node_id} is no longer the leader"
        if lack := taken.growth.lack(taken.snapshot.scratch_bytes):
            self._outgrown = True
            return f"the writes during the transfer need more space than the leader has: {lack}"
        is_harmful = taken.holds_pages and taken.idle_seconds > _STALL_SECONDS
        if is_harmful and taken.growth.is_large and not taken.should_set_aside:
            return f"the member has taken nothing of it for {_STALL_SECONDS:g} s"
        if taken.idle_seconds > _KEEP_SECONDS and self._truncation.is_too_long_after(taken.snapshot.meta.index):
            return f"the member has taken nothing of it for {_KEEP_SECONDS:g} s, and the log after it is too long"
        return ""

    def _close(self, taken: _Taken, reason: str = "the snapshot is no longer needed") -> None:
        taken.snapshot.work.end()
        if not taken.closed:
            taken.closed = True
            closing = self._replica.loop.run_in_executor(None, taken.snapshot.close, reason)
            self._closing.add(closing)
            closing.add_done_callback(self._closing.discard)

    def _withdraw(self) -> None:
        if self._offered is not None:
            self._close(self._offered)
            self._offer(None)

    def _offer(self, taken: _Taken | None) -> None:
        self._offered = taken
        self._replica.log.set_snapshot(None if taken is None else taken.snapshot.meta)
        self._keep_entries()

    def _keep_entries(self) -> None:
        """Let the log keep the entries that members need after their snapshots."""
        indexes = [taken.snapshot.meta.index for taken in (self._offered, *self._sending.values()) if taken is not None]
        indexes += [index for index, _ in self._delivered.values()]
        self._replica.log.kept_after = min(indexes, default=None)

    # members that need a snapshot

    def obstacle(self, peer: NodeId) -> Problem:
        """Return why a member that needs a snapshot does not get one; empty when no reason is known."""
        attempts = self._attempts.get(peer, _Attempts())
        if self._copy_failure and peer not in self._sending:
            return self._copy_failure
        if self._is_silent(peer) and (interruption := self._transport.snapshot_failure(peer)):
            return interruption
        if attempts.failure and attempts.count >= _USUAL_ATTEMPTS:
            return self._lasting_failure(peer, attempts)
        if attempts.count > _USUAL_ATTEMPTS and peer in self._sending:
            return Problem(Code.SNAPSHOT_NOT_DELIVERED, f"it needs a snapshot again after {attempts.count} transfers")
        return NO_PROBLEM

    def _lasting_failure(self, peer: NodeId, attempts: _Attempts) -> Problem:
        """Return the last failure, unless the present transfer shows that its cause is gone."""
        taken = self._sending.get(peer)
        if taken is None or self._is_silent(peer) or not taken.snapshot.position:
            return attempts.failure
        if attempts.broken_transfers < _USUAL_ATTEMPTS or taken.snapshot.position > attempts.furthest_bytes:
            return NO_PROBLEM
        progress = progress_text(taken.snapshot.work.progress())
        return Problem(attempts.failure.code, f"{attempts.failure}; another transfer is running ({progress})")

    def under_way(self, peer: NodeId, now: float) -> bool:
        """Report whether a snapshot is being created, or sent to this member, or may still be being installed."""
        attempts = self._attempts.get(peer)
        installing = attempts is not None and not attempts.failure and now - attempts.ended_at < _KEEP_SECONDS
        return installing or (peer in self._sending and not self._is_silent(peer)) or self._making is not None

    def _is_silent(self, peer: NodeId) -> bool:
        return peer in self._sending and self._sending[peer].idle_seconds > _SILENT_SECONDS

    def last_index_for(self, peer: NodeId) -> int:
        """Return the index of the snapshot that this member is getting, or should have got; 0 when there is none."""
        taken = self._sending.get(peer)
        return self._attempts.get(peer, _Attempts()).index if taken is None else taken.snapshot.meta.index

    def needed_by(self, peers: Collection[NodeId]) -> None:
        """Note which members still need a snapshot, and forget the failed transfers to all other members."""
        self._attempts = {peer: attempts for peer, attempts in self._attempts.items() if peer in peers}
        if not peers:
            self._copy_failure, self._outgrown = NO_PROBLEM, False

    # creating

    def check_wanted(self) -> None:
        """Start to create a snapshot when the Raft core has asked the log for one and there was none."""
        replica = self._replica
        log = replica.log
        if replica.node.is_applying_paused:
            return  # after a crash, the state may have changes of entries that are not applied again yet
        if log.snapshot_wanted and self._making is None and replica.clock.monotonic() >= self._retry_at:
            self._making = replica.loop.create_task(self._make(), name="snapshot")
            self._making.add_done_callback(self._made)

    async def save(self) -> int:
        """Flush the state, and return its index. Raises KvError(DISK_FULL)."""
        await self._flushing.flush()
        applied = self._replica.engine.applied()
        self.meta = SnapshotMeta(applied.index, applied.term, applied.conf_state)
        return applied.index

    async def _make(self) -> None:
        replica = self._replica
        if self._outgrown and (lack := self._reserve.why_snapshot_must_not_be_repeated()):
            raise _NoSpace(
                Fault.DISK_FULL,
                f"the leader {replica.settings.node_id} has no space for a snapshot, because its state grows during a "
                f"transfer: {lack}",
            )
        await self._flushing.flush()
        async with self._flushing.held():
            self._withdraw()
            self._taken_count += 1
            name = f"{replica.data_dir.instance}-{replica.node.term}-{self._taken_count}"
            snapshot = OutgoingSnapshot(replica.engine, replica.data_dir.cluster_id, name)
            self._offer(_Taken(snapshot, Growth(replica, self._reserve, for_snapshot=True), replica.clock.monotonic()))
        meta = self.meta = snapshot.meta
        _log.info("created a snapshot", extra={"index": meta.index, "term": meta.term})

    def _made(self, task: asyncio.Task[None]) -> None:
        self._making = None
        if task.cancelled():
            return
        error = task.exception()
        if error is None:
            self._failed_copies, self._copy_failure = 0, NO_PROBLEM
            return
        replica = self._replica
        replica.log.snapshot_wanted = False  # the core asks again if it still needs one
        if not self._copy_failure or not isinstance(error, _NoSpace):
            _log.error("a snapshot could not be created: %s", error)
        if isinstance(error, _NoSpace):
            self._copy_failure = Problem(Code.LEADER_LACKS_SPACE, error.message)
            pause = _SPACE_PAUSE_SECONDS
        else:
            text = f"the leader {replica.settings.node_id} cannot create a snapshot: {error}"
            self._copy_failure = Problem(Code.SNAPSHOT_NOT_CREATED, text)
            self._failed_copies += 1
            pause = pause_after(self._failed_copies, _FIRST_PAUSE_SECONDS, _LONGEST_COPY_PAUSE_SECONDS)
        self._retry_at = replica.clock.monotonic() + pause

    # sending

    def send(self, message: Message) -> None:
        """Send the snapshot that the message names to the follower `message.to`."""
        replica = self._replica
        peer, taken = message.to, self._offered
        if peer in self._sending or peer in self._pausing:
            self._withdraw()
            return  # the core gets the result of that transfer
        if (
            replica.damage
            or taken is None
            or message.snapshot is None
            or message.snapshot.index != taken.snapshot.meta.index
        ):
            replica.node.report_snapshot(peer, False)
            return
        meta = taken.snapshot.meta
        self._sending[peer] = taken
        taken.snapshot.work = replica.long_work.begin(Kind.SENDING_SNAPSHOT, peer)
        self._offer(None)
        _log.info("sending a snapshot", extra={"peer": peer, "index": meta.index})
        self._transport.send_snapshot(message, meta, taken.snapshot, lambda ok: self._sent(peer, ok))

    def _sent(self, peer: NodeId, ok: bool) -> None:
        taken = self._sending.pop(peer)
        self._close(taken)
        attempts = self._attempts.setdefault(peer, _Attempts())
        attempts.count += 1
        attempts.ended_at = self._replica.clock.monotonic()
        attempts.index = taken.snapshot.meta.index
        attempts.failure = NO_PROBLEM if ok else self._transport.snapshot_failure(peer) or _NOT_DELIVERED
        if ok:
            self.sent += 1
            self._delivered[peer] = attempts.index, attempts.ended_at
        elif taken.snapshot.position:
            attempts.broken_transfers += 1
            attempts.furthest_bytes = max(attempts.furthest_bytes, taken.snapshot.position)
        self._keep_entries()
        if ok:
            self._report(peer, True)
        else:
            # The core asks for no other snapshot before it has the result.
            reached("the transfer of a snapshot fails")
            self._pausing.add(peer)
            pause = pause_after(attempts.count, _FIRST_PAUSE_SECONDS, _LONGEST_SEND_PAUSE_SECONDS)
            self._replica.loop.call_later(pause, self._report, peer, False)

    def _report(self, peer: NodeId, ok: bool) -> None:
        self._pausing.discard(peer)
        if not self._replica.stopping:
            self._replica.node.report_snapshot(peer, ok)
            self._process()

    # receiving

    def arrived(self, message: Message, directory: Path) -> None:
        """Handle a received and verified snapshot. `directory` belongs to this object now."""
        replica = self._replica
        if replica.stopping or replica.paused or message.snapshot is None:
            shutil.rmtree(directory, ignore_errors=True)
            return
        key = (message.snapshot.index, message.snapshot.term)
        self._arrived[key] = directory
        replica.node.step(message)
        self._process()
        # The core did not accept the snapshot: this node already has its entries, or the sender is no longer the
        # leader.
        if self._installing is None and key in self._arrived:
            reached("a snapshot arrives that is no longer needed")
            shutil.rmtree(self._arrived.pop(key), ignore_errors=True)

    def install(self, ready: Ready) -> None:
        """Install the snapshot of this Ready, which the core has accepted. The group is paused until this is done."""
        assert ready.snapshot is not None
        self._installing = self._replica.loop.create_task(self._install(ready, ready.snapshot), name="install snapshot")

    async def _install(self, ready: Ready, meta: SnapshotMeta) -> None:
        replica = self._replica
        directory = self._arrived.pop((meta.index, meta.term), None)
        try:
            if directory is None:
                raise KvError(Fault.INTERNAL, "the core accepted a snapshot that was not received")
            async with self._flushing.held():
                await asyncio.to_thread(replica.engine.close)
                await asyncio.to_thread(install, directory, replica.data_dir.state_dir)
                replica.state_replaced()
                self._flushing.restored(meta.index)
            reached("a snapshot is installed")
            self.installed += 1
            _log.info("installed a snapshot", extra={"index": meta.index, "term": meta.term})
            self._on_installed(ready)
        except BaseException:
            # The node cannot continue with a partly installed snapshot. The next start repairs the data.
            _log.critical("installing a snapshot failed; this node stops", exc_info=True)
            replica.fatal("installing a snapshot failed")
            raise
        finally:
            if directory is not None:
                shutil.rmtree(directory, ignore_errors=True)
            self._installing = None
        self._process()
