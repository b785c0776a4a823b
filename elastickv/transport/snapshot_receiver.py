"""Receives the snapshots that `snapshot_stream` sends.

A node keeps at most one partial snapshot. It deletes that snapshot when its disk is full, when it takes log entries
again, and when the sender has had enough time to resume.
"""

from __future__ import annotations

import asyncio
import logging
import threading
from dataclasses import dataclass, field
from pathlib import Path
from typing import Final

from elastickv.long_work import Work
from elastickv.marks import reached
from elastickv.process.tasks import cancel, on_thread
from elastickv.raft.types import Message, NodeId, SnapshotMeta
from elastickv.transport import handshake, snapshot_files, wire
from elastickv.transport.base import Inbox, SnapshotCheck
from elastickv.transport.handshake import shake_hands
from elastickv.transport.packets import STREAM_ERRORS, PacketStream
from elastickv.transport.settings import TransportSettings
from elastickv.transport.snapshot_stream import DAMAGED, DAMAGED_RECORDS, DISK_FULL, FAILED, MALFORMED, SUPERSEDED

logger = logging.getLogger(__name__)

_POLL_SECONDS: Final = 1.0


@dataclass(frozen=True, slots=True)
class _Check:
    """The check of a complete snapshot. It needs no sender, so it goes on when the connection breaks."""

    identity: str
    term: int
    work: Work
    task: asyncio.Task[wire.SnapshotEnd]


@dataclass(eq=False, slots=True)
class _Receiving:
    """The current transfer."""

    term: int
    task: asyncio.Task[object]
    ended: asyncio.Event = field(default_factory=asyncio.Event)


class SnapshotReceiver:
    """Receives snapshots, one at a time: the latest one of the leader with the highest term."""

    def __init__(self, own_id: NodeId, incoming: Path, inbox: Inbox, settings: TransportSettings) -> None:
        self._own_id = own_id
        self._incoming = incoming
        self._inbox = inbox
        self._settings = settings
        self._receiving: _Receiving | None = None
        self._check: _Check | None = None
        """The last check. Its result stays, for a sender that has missed it."""
        self._last_identity = ""
        self._records: SnapshotCheck | None = None
        """Has seen what this process has received of the snapshot with that identity."""
        self._is_closed = False
        self._discarding: asyncio.Task[None] | None = None
        self._discard_later()

    async def close(self) -> None:
        self._is_closed = True
        while self._receiving is not None:
            self._receiving.task.cancel()
            await self._receiving.ended.wait()
        await cancel(None if self._check is None else self._check.task, self._discarding)
        self._forget_records()

    def _forget_records(self) -> None:
        records, self._records, self._last_identity = self._records, None, ""
        if records is not None:
            records.close()

    def _discard_later(self) -> None:
        if not self._is_closed and snapshot_files.partial_snapshots(self._incoming):
            loop = asyncio.get_running_loop()  # first, so that no coroutine is left over if the loop has ended
            self._discarding = loop.create_task(self._discard_when_useless(), name="partial snapshot")

    async def _discard_when_useless(self) -> None:
        loop, last_index = asyncio.get_running_loop(), self._inbox.last_index()
        deadline = loop.time() + self._settings.snapshot_patience_seconds + self._settings.snapshot_idle_seconds
        while self._inbox.last_index() == last_index and loop.time() < deadline:  # noqa: ASYNC110  # there is no event
            await asyncio.sleep(_POLL_SECONDS)
        if self._check is not None and not self._check.task.done():
            await asyncio.wait((self._check.task,))
        reached("a partial snapshot is deleted")
        self._forget_records()
        await on_thread(threading.Event(), snapshot_files.discard_partial_snapshots, self._incoming)

    async def serve(self, stream: PacketStream) -> None:
        """Receive a snapshot on a connection that another node has opened for it."""
        try:
            end = await self._serve(stream)
        except wire.WireError as error:
            end = wire.SnapshotEnd(False, MALFORMED, str(error))
        except STREAM_ERRORS as error:
            logger.info("receiving a snapshot was interrupted: %s", error or type(error).__name__)
            end = wire.SnapshotEnd(False, FAILED, str(error), retry=True)
        if end is not None:
            await stream.write(wire.write_snapshot_end(end))
            await stream.finish()

    async def _serve(self, stream: PacketStream) -> wire.SnapshotEnd | None:
        """Receive a snapshot and return the answer to the sender, or None when it has closed the connection."""
        async with asyncio.timeout(self._settings.connect_seconds):
            peer = await shake_hands(stream, handshake.answer(self._inbox, self._own_id, stream.is_node))
            if peer is None:
                return None
            packet = await stream.read()
        if packet is None:
            return None
        begin = wire.read_snapshot(packet, peer.node_id, self._own_id)
        if not isinstance(begin, wire.SnapshotBegin):
            raise wire.WireError("the transfer does not begin with a SnapshotBegin")
        task = asyncio.current_task()
        if task is None:
            raise RuntimeError("outside of a task")
        while self._receiving is not None:
            if begin.message.term < self._receiving.term:
                return wire.SnapshotEnd(False, SUPERSEDED, "a snapshot of a later term is being received")
            self._receiving.task.cancel()
            await self._receiving.ended.wait()
        if self._is_closed:
            return None
        self._receiving = receiving = _Receiving(begin.message.term, task)
        try:
            return await self._receive(stream, begin)
        finally:
            self._receiving = None
            receiving.ended.set()
            if self._discarding is None or self._discarding.done():
                self._discard_later()

    async def _receive(self, stream: PacketStream, begin: wire.SnapshotBegin) -> wire.SnapshotEnd | None:
        message = begin.message
        identity = snapshot_files.snapshot_id(message.snapshot or SnapshotMeta(), begin.files)
        await cancel(self._discarding)
        if (check := self._check) is not None:
            if check.identity == identity:
                reached("a sender returns to a snapshot that is being checked")
                sizes = tuple(file.size for file in begin.files)
                await stream.write(wire.write_snapshot_resume(wire.SnapshotResume(sizes)))
                return await self._report(stream, check)
            if message.term < check.term and not check.task.done():
                return wire.SnapshotEnd(False, SUPERSEDED, "a snapshot of a later term is being checked")
            await cancel(check.task)
            self._check = None
        reserve_bytes = self._settings.snapshot_reserve_bytes
        files = snapshot_files.IncomingFiles(self._incoming, identity, begin.files, reserve_bytes)
        files.was_written_here = identity == self._last_identity
        try:
            with self._inbox.receiving_snapshot(message.sender) as work:
                offsets = await self._open(files, message)
                if not (files.was_written_here and any(offsets)):
                    self._forget_records()
                    self._records = self._inbox.check_snapshot(files.directory) if files.needs_check else None
                self._last_identity, files.check = identity, self._records
                work.begin_step("receiving", sum(file.size for file in begin.files), sum(offsets))
                await stream.write(wire.write_snapshot_resume(wire.SnapshotResume(offsets)))
                if not await self._write_chunks(stream, files, work, is_resumed=any(offsets)):
                    return None
                await on_thread(files.stop, files.sync)
        except snapshot_files.Damaged as error:
            return wire.SnapshotEnd(False, DAMAGED, str(error), retry=True)
        except OSError as error:
            if not snapshot_files.is_disk_full(error):
                raise
            self._forget_records()
            await on_thread(files.stop, files.discard)
            return wire.SnapshotEnd(False, DISK_FULL, error.strerror or str(error))
        finally:
            files.close()
        if not files.needs_check:
            return self._deliver(files, message)
        work = self._inbox.receiving_snapshot(message.sender)
        task = asyncio.create_task(self._check_and_deliver(files, message, work), name="check of a snapshot")
        task.add_done_callback(lambda _: work.end())
        self._check = _Check(identity, message.term, work, task)
        return await self._report(stream, self._check)

    async def _write_chunks(
        self, stream: PacketStream, files: snapshot_files.IncomingFiles, work: Work, *, is_resumed: bool
    ) -> bool:
        """Return False if the sender has closed the connection."""
        settings = self._settings
        # The sender of a snapshot with a checksum reads its state from the beginning to find the place again.
        seconds = None if is_resumed and not files.needs_check else settings.snapshot_idle_seconds
        while not files.complete:
            async with asyncio.timeout(seconds):
                packet = await stream.read()
            if packet is None:
                return False
            work.advance(await on_thread(files.stop, files.write, packet))
            seconds = settings.snapshot_idle_seconds
        return True

    def _deliver(self, files: snapshot_files.IncomingFiles, message: Message) -> wire.SnapshotEnd:
        # There must be no await between renaming and delivering the directory: a cancellation would leave it behind.
        self._inbox.deliver_snapshot(message, files.hand_over())
        return wire.SnapshotEnd(True)

    async def _check_and_deliver(
        self, files: snapshot_files.IncomingFiles, message: Message, work: Work
    ) -> wire.SnapshotEnd:
        assert files.check is not None
        self._records, self._last_identity = None, ""  # `finish` uses them up
        try:
            damage = await on_thread(files.stop, files.check.finish, files.stop, work)
            if not damage:
                return self._deliver(files, message)
            logger.error("the snapshot from %s is damaged, and is not used: %s", message.sender, damage)
            end = wire.SnapshotEnd(False, DAMAGED_RECORDS, damage)
        except OSError as error:
            code = DISK_FULL if snapshot_files.is_disk_full(error) else FAILED
            end = wire.SnapshotEnd(False, code, f"it cannot be checked: {error.strerror or error}")
        await on_thread(files.stop, files.discard)
        return end

    async def _report(self, stream: PacketStream, check: _Check) -> wire.SnapshotEnd:
        """Tell the sender about the progress of the check, and return its result."""
        reported = None
        while not (await asyncio.wait((check.task,), timeout=_POLL_SECONDS))[0]:
            progress = check.work.progress()
            if reported != (figures := wire.SnapshotChecking(progress.done_bytes, progress.total_bytes)):
                reported = figures
                await stream.write(wire.write_snapshot_checking(figures))
        return check.task.result()

    async def _open(self, files: snapshot_files.IncomingFiles, message: Message) -> tuple[int, ...]:
        try:
            return await on_thread(files.stop, files.open)
        except snapshot_files.NoRoom as error:
            if obstacle := await self._inbox.make_room(message, error.lacking_bytes):
                raise snapshot_files.NoRoom(error.lacking_bytes, f"{error.strerror}; {obstacle}") from None
        return await on_thread(files.stop, files.open)
