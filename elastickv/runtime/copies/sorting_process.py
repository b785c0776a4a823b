"""Runs `SortedRecords` in child processes, so that the node's interpreter stays free for the clients.

One child reads the records into a scratch file, and a second one merges them. The node keeps that file open and adds
the later changes to it. So if the second child is killed, as when memory runs out, a third continues where it was.

    node   THRESHOLDS, _Reading               None …                  THRESHOLDS, _Merging
    child                        _Progress …          Saved, size                           Encoded …  None

Each message is a pickle after its length. The node answers each `_Progress`, and does so late to make the child rest.
A child may send an error instead of any message. It ends when the node closes the socket, so it never outlives the
node.
"""

from __future__ import annotations

import gc
import logging
import os
import pickle
import signal
import socket
import subprocess
import sys
import threading
import time
from collections import deque
from collections.abc import Callable, Iterable, Iterator
from concurrent.futures import Future, ThreadPoolExecutor
from contextlib import closing, suppress
from dataclasses import asdict
from pathlib import Path
from struct import Struct
from typing import Any, Final, NamedTuple, TypeVar

from elastickv.errors import Fault, KvError
from elastickv.long_work import Kind, Work
from elastickv.process import allocator
from elastickv.runtime.copies.encoded import Encoded, joined
from elastickv.runtime.copies.sorted_records import Changes, Saved, SortedRecords
from elastickv.storage.codec import Corruption
from elastickv.storage.io.bulk import BulkThrottle, Place, Scratch, Stopped
from elastickv.storage.pages.tree_in_file import TreeInFile
from elastickv.thresholds import THRESHOLDS

_log = logging.getLogger(__name__)

T = TypeVar("T")

_LENGTH: Final = Struct(">Q")
_ONE_SECOND: Final = Struct("@ll").pack(1, 0)
_PROGRESS_SECONDS: Final = 0.05
_BLOCKS_AHEAD: Final = 6
_FRUITLESS_CHILDREN: Final = 2
_MAPPED_BYTES: Final = 8 << 20
"""The child maps larger buffers. In the heap, the copies of large values would leave holes of their size."""
_SWITCH_SECONDS: Final = 0.0005
"""How long the child's threads for the disk and the socket wait for the interpreter lock."""


class _ScratchFile(NamedTuple):
    directory: Path
    descriptor: int


class _Reading(NamedTuple):
    tree: TreeInFile
    start: bytes


class _Merging(NamedTuple):
    saved: Saved
    changes: list[Place]
    start: bytes


class _Progress(NamedTuple):
    further_bytes: int
    scratch_bytes: int


class _Refusal(NamedTuple):
    """A KvError, which cannot be pickled."""

    fault: Fault
    message: str


class _Channel:
    """The methods raise EOFError when the other process has ended, and Stopped when `stop` is set."""

    def __init__(self, connection: socket.socket, stop: threading.Event) -> None:
        self._socket = connection
        self._stop = stop
        # With `settimeout`, each system call would return a small part, and then wait for the interpreter lock.
        for option in (socket.SO_RCVTIMEO, socket.SO_SNDTIMEO):
            connection.setsockopt(socket.SOL_SOCKET, option, _ONE_SECOND)

    def send(self, message: object) -> None:
        data = pickle.dumps(message, pickle.HIGHEST_PROTOCOL)
        self._write(memoryview(_LENGTH.pack(len(data))))
        self._write(memoryview(data))

    def _write(self, rest: memoryview) -> None:
        while rest:
            rest = rest[self._until_ready(self._socket.send, rest) :]

    def receive(self) -> Any:
        (size,) = _LENGTH.unpack(self._read(_LENGTH.size))
        return pickle.loads(self._read(size))

    def _read(self, size: int) -> bytes:
        parts = []
        while size:
            parts.append(self._until_ready(self._socket.recv, size, socket.MSG_WAITALL))
            if not parts[-1]:
                raise EOFError
            size -= len(parts[-1])
        return b"".join(parts)

    def _until_ready(self, call: Callable[..., T], *arguments: object) -> T:
        while not self._stop.is_set():
            try:
                with suppress(BlockingIOError):
                    return call(*arguments)
            except ConnectionError as error:
                raise EOFError from error
        raise Stopped

    def close(self) -> None:
        self._socket.close()


class ChildEnded(KvError):
    def __init__(self, cause: str) -> None:
        super().__init__(Fault.OVERLOAD, f"the process that sorts the records has ended with {cause}")


class _Child:
    def __init__(self, scratch: _ScratchFile, stop: threading.Event) -> None:
        """Raises OSError."""
        own_end, other_end = socket.socketpair()
        with other_end:
            try:
                self.process = subprocess.Popen(
                    [sys.executable, "-P", "-c", f"from {__name__} import serve; serve()"],
                    env={**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)},
                    stdin=other_end.fileno(),
                    pass_fds=[scratch.descriptor],
                    start_new_session=True,  # Ctrl-C is for the node
                )
            except OSError:
                own_end.close()
                raise
        self.channel = _Channel(own_end, stop)

    def send(self, message: object) -> None:
        with suppress(EOFError):  # `receive` finds out why
            self.channel.send(message)

    def receive(self) -> Any:
        try:
            message = self.channel.receive()
        except EOFError:
            code = self.process.wait()
            cause = f"exit code {code}" if code >= 0 else f"the signal {signal.strsignal(-code)!r}"
            raise ChildEnded(cause + ("; does the node lack memory?" if code == -signal.SIGKILL else "")) from None
        if isinstance(message, MemoryError):
            raise ChildEnded("a lack of memory")
        if isinstance(message, _Refusal):
            raise KvError(*message)
        if isinstance(message, Exception):
            raise message
        return message

    def close(self) -> None:
        self.channel.close()
        self.process.kill()
        self.process.wait()


class SortingProcess:
    """Implements `Sorting`. `read` also raises ChildEnded."""

    def __init__(self, directory: Path, throttle: BulkThrottle) -> None:
        """Raises OSError."""
        self.scratch_bytes = 0
        self._throttle = throttle
        self._scratch = Scratch(directory, throttle)
        try:
            self._file = _ScratchFile(directory, self._scratch.descriptor())
            self._child = _Child(self._file, throttle.stop)
        except OSError:
            self._scratch.close()
            raise
        self._saved: Saved | None = None
        self._start = b""

    def read(self, tree: TreeInFile, start: bytes, work: Work) -> int:
        child = self._child
        child.send((asdict(THRESHOLDS), self._file, _Reading(tree, start)))
        while isinstance(message := child.receive(), _Progress):
            work.advance(message.further_bytes)
            self.scratch_bytes = message.scratch_bytes
            self._throttle.pause()
            child.send(None)
        child.close()
        self._scratch.notice_other_writer()
        (self._saved, size_bytes), self._start, self.scratch_bytes = message, start, self._scratch.size_bytes
        return int(size_bytes)

    def steps(self, changes: Iterable[Changes]) -> Iterator[Encoded]:
        assert self._saved is not None
        places = [self._scratch.append(pickle.dumps(some, pickle.HIGHEST_PROTOCOL)) for some in changes]
        self.scratch_bytes = self._scratch.size_bytes
        return self._merged(_Merging(self._saved, places, self._start))

    def _merged(self, task: _Merging) -> Iterator[Encoded]:
        """Replace a child that has ended. After two in a row without progress, the node merges the rest itself."""
        failures = 0
        while failures < _FRUITLESS_CHILDREN:
            last: Encoded | None = None
            try:
                self._child = _Child(self._file, self._throttle.stop)
            except OSError as error:
                _log.warning("no process can be started to merge the sorted records: %s", error)
                break
            try:
                self._child.send((asdict(THRESHOLDS), self._file, task))
                for last in iter(self._child.receive, None):
                    yield last
                return
            except ChildEnded as error:
                _log.warning("the work goes on, although %s", error.message)
                self._child.close()
                failures = failures + 1 if last is None else 0
                task = task if last is None else task._replace(start=last.last_key() + b"\0")
        yield from _merge(task, self._scratch, self._throttle)

    def close(self) -> None:
        self._child.close()
        self._scratch.close()
        self.scratch_bytes = 0


class _ReportedWork(Work):
    def __init__(self, channel: _Channel, records: SortedRecords) -> None:
        super().__init__(Kind.BACKUP)
        self._channel = channel
        self._records = records
        self._unreported_bytes = 0
        self._reported_at = time.monotonic()
        self._is_answered = True

    def advance(self, size_bytes: int) -> None:
        self._unreported_bytes += size_bytes
        if time.monotonic() - self._reported_at >= _PROGRESS_SECONDS:
            self.report()

    def await_answer(self) -> None:
        if not self._is_answered:
            self._channel.receive()
            self._is_answered = True

    def report(self) -> None:
        self.await_answer()
        self._is_answered = False
        self._channel.send(_Progress(self._unreported_bytes, self._records.scratch_bytes))
        self._unreported_bytes, self._reported_at = 0, time.monotonic()


def serve() -> None:
    """The main function of the child."""
    allocator.configure(_MAPPED_BYTES)
    gc.disable()  # the records are millions of tuples without cycles
    sys.setswitchinterval(_SWITCH_SECONDS)
    with suppress(OSError):  # if memory runs out, the kernel ends this process, and not the node
        Path("/proc/self/oom_score_adj").write_text("1000")
    channel = _Channel(socket.socket(fileno=sys.stdin.fileno()), threading.Event())
    with closing(channel), suppress(EOFError):
        try:
            _sort(channel)
        except (Corruption, OSError, MemoryError) as error:
            channel.send(error)
        except KvError as error:
            channel.send(_Refusal(error.fault, error.message))


def _sort(channel: _Channel) -> None:
    thresholds, file, task = channel.receive()
    for name, value in thresholds.items():
        setattr(THRESHOLDS, name, value)
    throttle = BulkThrottle(threading.Event(), core_share=1.0)
    with closing(Scratch(file.directory, throttle, file.descriptor)) as scratch:
        scratch.notice_other_writer()
        if isinstance(task, _Merging):
            _send_all(channel, joined(_merge(task, scratch, throttle), THRESHOLDS.backup_block_bytes))
            channel.send(None)
            return
        records = SortedRecords(throttle, scratch)
        work = _ReportedWork(channel, records)
        result = records.read_and_save(task.tree, task.start, work)
        work.report()
        work.await_answer()
        channel.send(result)


def _merge(task: _Merging, scratch: Scratch, throttle: BulkThrottle) -> Iterator[Encoded]:
    records = SortedRecords(throttle, scratch)
    records.reopen(task.saved, task.start)
    return records.steps(pickle.loads(scratch.read(place)) for place in task.changes)


def _send_all(channel: _Channel, blocks: Iterator[Encoded]) -> None:
    """Prepare further blocks while the node sends a part of the backup, and takes none."""
    with ThreadPoolExecutor(1) as sender:
        unsent: deque[tuple[Future[None], int]] = deque()
        for block in blocks:
            unsent.append((sender.submit(channel.send, block), len(block.data)))
            del block
            # A block with one large value exceeds the usual size.
            while sum(size for _, size in unsent) > _BLOCKS_AHEAD * THRESHOLDS.backup_block_bytes:
                unsent.popleft()[0].result()
        for last, _ in unsent:  # otherwise a block that could not be sent would just be missing
            last.result()
