"""Creates snapshots for followers that need truncated log entries, sends them, and installs received ones.

A snapshot is a compact copy of the engine at one applied index. It is only created when a follower or an administrator
needs it, because a restart uses the engine itself. To install a snapshot, the group pauses, waits for the flusher,
replaces the state atomically and restarts the log after the snapshot. `Replica` completes this after a crash.

A copy is only begun when it fits. Copies and transfers that have failed are repeated after longer and longer pauses.
"""

from __future__ import annotations

import asyncio
import logging
import shutil
from collections.abc import Callable, Collection
from dataclasses import dataclass
from pathlib import Path

from elastickv.errors import Fault, KvError
from elastickv.raft.ready import Ready
from elastickv.raft.types import Message, NodeId, SnapshotMeta
from elastickv.runtime.disk_space import measure
from elastickv.runtime.flushing import Flushing
from elastickv.runtime.replica import Replica
from elastickv.storage.snapshot_file import SnapshotStore, install
from elastickv.transport.base import PeerTransport

_log = logging.getLogger(__name__)

_KEEP_SECONDS = 60.0
"""An unused snapshot is deleted after this time."""
_FIRST_PAUSE_SECONDS = 0.25
_LONGEST_SEND_PAUSE_SECONDS = 8.0
_LONGEST_COPY_PAUSE_SECONDS = 60.0
_SPACE_PAUSE_SECONDS = 1.0
_USUAL_ATTEMPTS = 2
"""A member that restarts during a transfer needs a second one."""


class _NoSpace(KvError):
    """A copy was not begun, because it would not fit."""


@dataclass(slots=True)
class _Attempts:
    """The transfers to a member since it last followed the log."""

    count: int = 0
    failure: str = ""
    """Why the last one has failed; empty when it has succeeded."""
    ended_at: float = 0.0


def _pause(attempts: int, longest: float) -> float:
    return min(_FIRST_PAUSE_SECONDS * (1 << min(attempts - 1, 16)), longest)


class Snapshots:
    def __init__(
        self,
        replica: Replica,
        flushing: Flushing,
        transport: PeerTransport,
        process: Callable[[], None],
        installed: Callable[[Ready], None],
    ) -> None:
        """`process` does the work of the Raft core; `installed` is called when the snapshot of a Ready is the state."""
        self._replica = replica
        self._flushing = flushing
        self._transport = transport
        self._process = process
        self._on_installed = installed
        self.store = SnapshotStore(replica.data_dir.snapshots_dir)
        self.meta: SnapshotMeta | None = None
        self._directory: Path | None = None
        self._sending: dict[NodeId, SnapshotMeta] = {}
        self._used_at = 0.0
        self._making: asyncio.Task[SnapshotMeta] | None = None
        self._arrived: dict[tuple[int, int], Path] = {}
        self._installing: asyncio.Task[None] | None = None
        self._retry_at = 0.0
        self._failed_copies = 0
        self._copy_failure = ""
        self._attempts: dict[NodeId, _Attempts] = {}
        self.installed = 0
        self.sent = 0
        self.store.prune(keep=0)

    async def stop(self) -> None:
        for task in (self._making, self._installing):
            if task is not None:
                await asyncio.gather(task, return_exceptions=True)

    def tick(self, now: float) -> None:
        if self.meta is not None and not self._sending and self._making is None and now - self._used_at > _KEEP_SECONDS:
            self._drop()

    def _drop(self) -> None:
        self.meta = None
        self._replica.log.set_snapshot(None)
        self.store.prune(keep=0)

    # members that need a snapshot

    def obstacle(self, peer: NodeId) -> str:
        """Return why a member that needs a snapshot does not get one; empty when no reason is known."""
        attempts = self._attempts.get(peer, _Attempts())
        if self._copy_failure and peer not in self._sending:
            return self._copy_failure
        if attempts.failure and attempts.count >= _USUAL_ATTEMPTS:
            return attempts.failure
        if attempts.count > _USUAL_ATTEMPTS and peer in self._sending:
            return f"it needs a snapshot again after {attempts.count} transfers"
        return ""

    def under_way(self, peer: NodeId, now: float) -> bool:
        """Report whether a snapshot is being created, or sent to this member, or may still be being installed."""
        attempts = self._attempts.get(peer)
        installing = attempts is not None and not attempts.failure and now - attempts.ended_at < _KEEP_SECONDS
        return installing or peer in self._sending or self._making is not None

    def needed_by(self, peers: Collection[NodeId]) -> None:
        """Forget the failures of all members but these, which do not follow the log yet."""
        self._attempts = {peer: attempts for peer, attempts in self._attempts.items() if peer in peers}
        if not peers:
            self._copy_failure = ""

    # creating

    def check_wanted(self) -> None:
        """Start to create a snapshot when the Raft core has asked the log for one and there was none."""
        replica = self._replica
        log = replica.log
        if log.snapshot_wanted and self._making is None and replica.clock.monotonic() >= self._retry_at:
            self._making = replica.loop.create_task(self._make(), name="snapshot")
            self._making.add_done_callback(self._made)

    async def make(self) -> SnapshotMeta:
        """Create a snapshot of the current state. Raises KvError(DISK_FULL)."""
        if self._making is None:
            self._making = self._replica.loop.create_task(self._make(), name="snapshot")
            self._making.add_done_callback(self._made)
        return await asyncio.shield(self._making)

    async def _make(self) -> SnapshotMeta:
        replica = self._replica
        self._require_space()
        await self._flushing.flush()
        snapshot = await asyncio.to_thread(self.store.create, replica.engine, cluster_id=replica.data_dir.cluster_id)
        meta = snapshot.meta
        self.meta, self._directory = meta, snapshot.directory
        self._used_at = replica.clock.monotonic()
        replica.log.set_snapshot(meta)
        await asyncio.to_thread(self.store.prune, keep=1)
        _log.info("created a snapshot", extra={"index": meta.index, "term": meta.term})
        return meta

    def _require_space(self) -> None:
        replica = self._replica
        if replica.paused or (self.meta is not None and self.meta.index == replica.machine.index):
            return  # there is nothing to copy, or the state is being replaced
        needed = replica.engine.used_bytes() + replica.view.unflushed_bytes
        available = measure(replica).for_copy
        if needed > available:
            raise _NoSpace(
                Fault.DISK_FULL,
                f"no space for a snapshot: {needed / 2**20:.0f} MiB are needed in {self.store.directory}, "
                f"and {available >> 20} MiB are free beyond the reserve",
            )

    def _made(self, task: asyncio.Task[SnapshotMeta]) -> None:
        self._making = None
        if task.cancelled():
            return
        error = task.exception()
        if error is None:
            self._failed_copies, self._copy_failure = 0, ""
            return
        replica = self._replica
        replica.log.snapshot_wanted = False  # the core asks again if it still needs one
        if not self._copy_failure or not isinstance(error, _NoSpace):
            _log.error("a snapshot could not be created: %s", error)
        if isinstance(error, _NoSpace):
            self._copy_failure = f"the leader {replica.settings.node_id} has {error}"
            pause = _SPACE_PAUSE_SECONDS
        else:
            self._copy_failure = f"the leader {replica.settings.node_id} cannot create a snapshot: {error}"
            self._failed_copies += 1
            pause = _pause(self._failed_copies, _LONGEST_COPY_PAUSE_SECONDS)
        self._retry_at = replica.clock.monotonic() + pause

    # sending

    def send(self, message: Message) -> None:
        """Send the snapshot that the message names to the follower `message.to`."""
        replica = self._replica
        last = self._attempts.get(message.to)
        # Each transfer begins by reading the whole snapshot, for its checksum.
        too_soon = last is not None and replica.clock.monotonic() < last.ended_at + _pause(
            last.count, _LONGEST_SEND_PAUSE_SECONDS
        )
        if too_soon or message.snapshot is None or self.meta is None or message.snapshot.index != self.meta.index:
            replica.node.report_snapshot(message.to, False)
            return
        assert self._directory is not None
        peer, meta = message.to, self.meta
        self._sending[peer] = meta
        _log.info("sending a snapshot", extra={"peer": peer, "index": meta.index})

        def done(ok: bool) -> None:
            self._sending.pop(peer, None)
            attempts = self._attempts.setdefault(peer, _Attempts())
            attempts.count += 1
            attempts.ended_at = replica.clock.monotonic()
            attempts.failure = (
                "" if ok else self._transport.snapshot_failure(peer) or "the transfer of the snapshot failed"
            )
            if ok or attempts.count <= _USUAL_ATTEMPTS:
                # The log is not truncated beyond a snapshot, so failures must not keep one for ever.
                self._used_at = attempts.ended_at
            self.sent += ok
            if not replica.stopping:
                replica.node.report_snapshot(peer, ok)
                self._process()

        self._transport.send_snapshot(message, meta, self._directory, done)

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
            await self._flushing.quiesce()
            await asyncio.to_thread(replica.engine.close)
            await asyncio.to_thread(install, directory, replica.data_dir.state_dir)
            replica.state_replaced()
            self._flushing.restored(meta.index)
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
