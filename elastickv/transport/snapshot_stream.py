"""Sends snapshots to other nodes, which `snapshot_receiver` serves.

    sender                              receiver
    handshake                       <->
    SnapshotBegin (message, files)   ->
                                     <- SnapshotResume (how much it already has), or SnapshotEnd (refused)
    SnapshotChunk ...                ->
                                     <- SnapshotChecking ... (if a file has no checksum)
                                     <- SnapshotEnd (success, or the error and whether to retry)

A transfer uses its own connection, so that heartbeats do not wait for it. Both nodes have only a few chunks in memory,
apart from the buffers of TCP, and use the disk on threads. After an interruption, the receiver keeps the partial
files, also when it restarts, and the next attempt resumes the transfer.
"""

from __future__ import annotations

import asyncio
import logging
from collections.abc import Callable
from dataclasses import replace
from random import Random
from typing import Final

from elastickv.errors import KvError
from elastickv.marks import reached
from elastickv.problems import Code, Problem
from elastickv.process.tasks import cancel, on_thread
from elastickv.raft.types import Message, NodeId, SnapshotMeta
from elastickv.transport import snapshot_files, wire
from elastickv.transport.base import Inbox, SnapshotSource
from elastickv.transport.dialing import SNAPSHOT, Dialer, Rejected, connection_backoff
from elastickv.transport.packets import STREAM_ERRORS, PacketStream
from elastickv.transport.settings import TransportSettings

logger = logging.getLogger(__name__)

DISK_FULL: Final = "disk_full"
DAMAGED: Final = "damaged"
DAMAGED_RECORDS: Final = "damaged_records"
SUPERSEDED: Final = "superseded"
MALFORMED: Final = "malformed"
FAILED: Final = "failed"

_CHUNKS_AT_ONCE: Final = 3
"""A busy event loop takes milliseconds to hand work to a thread and to take the result."""

_Answer = wire.SnapshotResume | wire.SnapshotChecking | wire.SnapshotEnd


class _Broken(Exception):
    """This attempt has failed, but another one may succeed."""


class _Refused(Exception):
    """The receiver does not take the snapshot."""

    def __init__(self, reason: str, code: Code = Code.SNAPSHOT_NOT_DELIVERED) -> None:
        super().__init__(reason)
        self.code = code


class _Doubted(_Refused):
    """The receiver has found damage in the records. Either node may have caused it."""


class _Patience:
    """Decides whether another attempt is worthwhile."""

    def __init__(self, settings: TransportSettings, random: Random) -> None:
        self._settings = settings
        self._backoff = connection_backoff(settings, random)
        self._attempts = 0
        self._kept_bytes = -1
        self._sent_bytes = 0
        self._progressed_at = asyncio.get_running_loop().time()

    def pause_after(self, attempt: _Attempt) -> float | None:
        """Return the pause before the next attempt, or None to give up."""
        now = asyncio.get_running_loop().time()
        # Only data that the receiver has kept counts, so the attempts end even if the checksum of a file never matches.
        if attempt.resumed_at > self._kept_bytes or attempt.has_checked:
            self._kept_bytes = attempt.resumed_at
            self._attempts = 0
            self._backoff.reset()
        if attempt.resumed_at >= 0:
            self._sent_bytes, self._progressed_at = max(self._sent_bytes, attempt.sent_bytes), now
        if attempt.resumed_at >= 0 or not self._sent_bytes:
            self._attempts += 1
        elif now - self._progressed_at > self._settings.snapshot_patience_seconds:
            return None
        return self._backoff.next_pause() if self._attempts < self._settings.snapshot_attempts else None


class SnapshotSender:
    """Sends snapshots, at most one at a time to each node."""

    def __init__(self, inbox: Inbox, dialer: Dialer, settings: TransportSettings, random: Random) -> None:
        self._dialer = dialer
        self._inbox = inbox
        self._settings = settings
        self._random = random
        self._transfers: dict[NodeId, asyncio.Task[bool]] = {}
        self._tasks: set[asyncio.Task[bool]] = set()
        self.failures: dict[NodeId, Problem] = {}
        """Why the last transfer to a node has failed."""

    def send(
        self, message: Message, meta: SnapshotMeta, source: SnapshotSource, address: str, done: Callable[[bool], None]
    ) -> None:
        """Start a transfer. An earlier one to the same node is cancelled first."""
        older = self._transfers.get(message.to)
        if older is not None:
            older.cancel()
        transfer = asyncio.create_task(self._send(replace(message, snapshot=meta), source, address, older))
        self._transfers[message.to] = transfer
        self._tasks.add(transfer)
        # This is a callback because a task that is cancelled before its first step executes nothing.
        transfer.add_done_callback(lambda task: self._on_done(message, task, done))

    def _on_done(self, message: Message, task: asyncio.Task[bool], done: Callable[[bool], None]) -> None:
        self._tasks.discard(task)
        if self._transfers.get(message.to) is task:
            del self._transfers[message.to]
        if task.cancelled():
            done(False)
            return
        error = task.exception()
        if error is not None:
            logger.error("the snapshot for %s could not be sent", message.to, exc_info=error)
            self._failed(message.to, _fault_of_sender(message, error), Code.SNAPSHOT_NOT_CREATED)
        done(error is None and task.result())

    def _failed(self, node_id: NodeId, reason: str, code: Code = Code.SNAPSHOT_NOT_DELIVERED) -> None:
        self.failures[node_id] = Problem(code, reason)

    def cancel(self, node_id: NodeId) -> None:
        transfer = self._transfers.get(node_id)
        if transfer is not None:
            transfer.cancel()

    async def close(self) -> None:
        await cancel(*self._tasks)
        await asyncio.sleep(0)  # so that the callbacks of the tasks run

    async def _send(
        self, message: Message, source: SnapshotSource, address: str, older: asyncio.Task[bool] | None
    ) -> bool:
        if older is not None:
            await asyncio.wait((older,))
        self.failures.pop(message.to, None)
        files = snapshot_files.OutgoingFiles(source)
        try:
            await on_thread(files.stop, files.scan)
            return await self._deliver(message, files, address)
        except KvError as error:
            logger.warning("the snapshot for %s could not be sent: %s", message.to, error)
            self._failed(message.to, _fault_of_sender(message, error), Code.SNAPSHOT_NOT_CREATED)
        return False

    async def _deliver(self, message: Message, files: snapshot_files.OutgoingFiles, address: str) -> bool:
        patience = _Patience(self._settings, self._random)
        while True:
            attempt = _Attempt(message, files, self._inbox, self._settings)
            try:
                await attempt.run(self._dialer, address, lambda: self.failures.pop(message.to, None))
                self.failures.pop(message.to, None)
                return True
            except _Refused as refusal:
                logger.warning("no snapshot can be sent to %s: %s", message.to, refusal)
                self._failed(message.to, str(refusal), refusal.code)
                if isinstance(refusal, _Doubted):
                    await on_thread(files.stop, files.source.check_original, files.stop)
                return False
            except (_Broken, *STREAM_ERRORS) as error:
                reason = str(error) or type(error).__name__
                if message.to not in self.failures:
                    logger.info("sending a snapshot to %s was interrupted: %s", message.to, reason)
                self._failed(message.to, f"the transfer of the snapshot was interrupted: {reason}")
            if (pause := patience.pause_after(attempt)) is None:
                return False
            await asyncio.sleep(pause)
            files.source.require_open()


def _fault_of_sender(message: Message, error: BaseException) -> str:
    """Return the reason for a failure of the sender. `status` shows the reason beside the receiver, so it must name the
    node that has the fault."""
    return f"the leader {message.sender} cannot send the snapshot: {str(error) or type(error).__name__}"


class _Attempt:
    def __init__(
        self, message: Message, files: snapshot_files.OutgoingFiles, inbox: Inbox, settings: TransportSettings
    ) -> None:
        self._message = message
        self._files = files
        self._inbox = inbox
        self._settings = settings
        self.resumed_at = -1
        """How many bytes the receiver had when this attempt began; -1 if it has not answered."""
        self.sent_bytes = 0
        self.has_checked = False
        """Whether the receiver's check of the records has made progress."""

    async def run(self, dialer: Dialer, address: str, resumed: Callable[[], object]) -> None:
        """Send the snapshot. Raises _Refused, and other errors when another attempt may succeed."""
        try:
            stream, _ = await dialer.call(self._inbox, self._message.to, address, SNAPSHOT)
        except Rejected:
            raise _Refused("the connection for the snapshot was refused") from None
        stream.allow_pauses(self._settings.snapshot_idle_seconds)
        try:
            async with asyncio.timeout(self._settings.snapshot_idle_seconds):
                await stream.write(wire.write_snapshot_begin(self._message, self._files.files))
                answer = await self._read(stream)
            if isinstance(answer, wire.SnapshotEnd):
                _check_end(answer)
                return
            if not isinstance(answer, wire.SnapshotResume) or len(answer.offsets) != len(self._files.files):
                raise wire.WireError("the receiver answered with a wrong number of files")
            self.resumed_at = self.sent_bytes = sum(answer.offsets)
            if self.resumed_at:
                reached("the transfer of a snapshot is resumed")
            resumed()
            total_bytes = sum(file.size for file in self._files.files)
            self._files.source.work.begin_step("sending", total_bytes, self.resumed_at)
            await self._send_from(stream, answer.offsets)
        finally:
            stream.close()

    async def _send_from(self, stream: PacketStream, offsets: tuple[int, ...]) -> None:
        idle_seconds = self._settings.snapshot_idle_seconds
        verdict = asyncio.create_task(self._read(stream))
        try:
            for position, offset in enumerate(offsets):
                await self._send_file(stream, position, offset, verdict)
            async with asyncio.timeout(idle_seconds):
                answer = await verdict
            if isinstance(answer, wire.SnapshotChecking):
                answer = await self._follow_check(stream, answer)
            if not isinstance(answer, wire.SnapshotEnd):
                raise wire.WireError("the receiver did not send a SnapshotEnd")
            _check_end(answer)
        finally:
            await cancel(verdict)

    async def _send_file(
        self, stream: PacketStream, position: int, offset: int, verdict: asyncio.Task[_Answer]
    ) -> None:
        """Send a file from `offset` on, unless the receiver answers before. The disk reads while the network sends."""
        files, chunk_bytes = self._files, self._settings.snapshot_chunk_bytes
        chunks: list[tuple[bytes, int]] = []
        while (chunks or offset < files.files[position].size) and not verdict.done():
            writing = asyncio.create_task(self._write(stream, chunks, verdict))
            try:
                chunks = await on_thread(files.stop, files.chunks, position, offset, chunk_bytes, _CHUNKS_AT_ONCE)
                await writing
            finally:
                await cancel(writing)
            offset += sum(size for _, size in chunks)

    async def _write(
        self, stream: PacketStream, chunks: list[tuple[bytes, int]], verdict: asyncio.Task[_Answer]
    ) -> None:
        for packet, size in chunks:
            if verdict.done():
                return
            try:
                async with asyncio.timeout(self._settings.snapshot_idle_seconds):
                    await stream.write(packet)
            except STREAM_ERRORS:
                if not (await asyncio.wait((verdict,), timeout=1.0))[0]:
                    raise
                return
            self.sent_bytes += size
            self._files.source.work.advance(size)

    async def _follow_check(self, stream: PacketStream, answer: _Answer) -> _Answer:
        """Wait for as long as the receiver's check makes progress, and return the packet after it."""
        work, done_bytes, total_bytes = self._files.source.work, 0, -1
        while isinstance(answer, wire.SnapshotChecking):
            if answer.total_bytes != total_bytes:
                work.begin_step("checking", answer.total_bytes, answer.done_bytes)
            else:
                work.advance(answer.done_bytes - done_bytes)
                self.has_checked = True
            done_bytes, total_bytes = answer.done_bytes, answer.total_bytes
            async with asyncio.timeout(self._settings.snapshot_idle_seconds):
                answer = await self._read(stream)
        return answer

    async def _read(self, stream: PacketStream) -> _Answer:
        packet = await stream.read()
        if packet is None:
            raise _Broken("the receiver closed the connection")
        answer = wire.read_snapshot(packet)
        if not isinstance(answer, _Answer):
            raise wire.WireError("the receiver sent an unexpected packet")
        return answer


def _check_end(end: wire.SnapshotEnd) -> None:
    """Raise unless the receiver has the snapshot."""
    if end.ok:
        return
    if end.retry:
        raise _Broken(end.reason)
    if end.code == DISK_FULL:
        raise _Refused(f"it has no space for the snapshot: {end.reason}", Code.MEMBER_LACKS_SPACE)
    if end.code == DAMAGED_RECORDS:
        raise _Doubted(f"the snapshot has arrived damaged, so the disk or the memory of a node is faulty: {end.reason}")
    raise _Refused(f"it has refused the snapshot: {end.reason} ({end.code})")
