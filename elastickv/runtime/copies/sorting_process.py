"""Runs `SortedRecords` in a child process, so that the node's interpreter stays free for the clients.

    node   THRESHOLDS, tree, start               None …              changes …  None
    child                           _Progress …          their size                   Encoded …  None

Each message is a pickle after its length. The node answers each `_Progress`, and does so late to make the child rest.
The child may send an error instead of any message. It ends when the node closes the socket, so it never outlives the
node.
"""

from __future__ import annotations

import gc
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
from elastickv.runtime.copies.sorted_records import Changes, SortedRecords
from elastickv.storage.codec import Corruption
from elastickv.storage.io.bulk import BulkThrottle, Stopped
from elastickv.storage.pages.tree_in_file import TreeInFile
from elastickv.thresholds import THRESHOLDS

T = TypeVar("T")

_LENGTH: Final = Struct(">Q")
_ONE_SECOND: Final = Struct("@ll").pack(1, 0)
_PROGRESS_SECONDS: Final = 0.05
_BLOCKS_AHEAD: Final = 6
_SWITCH_SECONDS: Final = 0.0005
"""How long the child's threads for the disk and the socket wait for the interpreter lock."""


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
        rest = memoryview(_LENGTH.pack(len(data)) + data)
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


class SortingProcess:
    """Implements `Sorting`."""

    def __init__(self, throttle: BulkThrottle) -> None:
        """Raises OSError."""
        self.scratch_bytes = 0
        self._throttle = throttle
        own_end, other_end = socket.socketpair()
        with other_end:
            try:
                self._child = subprocess.Popen(
                    [sys.executable, "-P", "-c", f"from {__name__} import serve; serve()"],
                    env={**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)},
                    stdin=other_end.fileno(),
                    start_new_session=True,  # Ctrl-C is for the node
                )
            except OSError:
                own_end.close()
                raise
        self._channel = _Channel(own_end, throttle.stop)

    def read(self, tree: TreeInFile, start: bytes, work: Work) -> int:
        self._send((asdict(THRESHOLDS), tree, start))
        while isinstance(message := self._receive(), _Progress):
            work.advance(message.further_bytes)
            self.scratch_bytes = message.scratch_bytes
            self._throttle.pause()
            self._send(None)
        return int(message)

    def steps(self, changes: Iterable[Changes]) -> Iterator[Encoded]:
        for message in changes:
            self._send(message)
        self._send(None)
        return iter(self._receive, None)

    def _send(self, message: object) -> None:
        with suppress(EOFError):  # `_receive` finds out why
            self._channel.send(message)

    def _receive(self) -> Any:
        try:
            message = self._channel.receive()
        except EOFError:
            code = self._child.wait()
            cause = f"exit code {code}" if code >= 0 else f"the signal {signal.strsignal(-code)!r}"
            hint = "; does the node lack memory?" if code == -signal.SIGKILL else ""
            raise KvError(Fault.OVERLOAD, f"the process that sorts the records has ended with {cause}{hint}") from None
        if isinstance(message, _Refusal):
            raise KvError(*message)
        if isinstance(message, Exception):
            raise message
        return message

    def close(self) -> None:
        self._channel.close()
        self._child.kill()
        self._child.wait()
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
    allocator.configure()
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
    thresholds, tree, start = channel.receive()
    for name, value in thresholds.items():
        setattr(THRESHOLDS, name, value)
    with closing(SortedRecords(BulkThrottle(threading.Event(), core_share=1.0))) as records:
        work = _ReportedWork(channel, records)
        size_bytes = records.read(tree, start, work)
        work.report()
        work.await_answer()
        channel.send(size_bytes)
        _send_all(channel, joined(records.steps(iter(channel.receive, None)), THRESHOLDS.backup_block_bytes))
    channel.send(None)


def _send_all(channel: _Channel, blocks: Iterator[Encoded]) -> None:
    """Prepare further blocks while the node sends a part of the backup, and takes none."""
    with ThreadPoolExecutor(1) as sender:
        unsent: deque[Future[None]] = deque()
        for block in blocks:
            unsent.append(sender.submit(channel.send, block))
            if len(unsent) > _BLOCKS_AHEAD:
                unsent.popleft().result()
        for last in unsent:  # otherwise a block that could not be sent would just be missing
            last.result()
