"""The operations that can fail, and the failure of one seed."""

from __future__ import annotations

import asyncio
import errno
import os
from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from enum import Enum
from random import Random
from typing import TYPE_CHECKING, Any
from unittest.mock import patch

from greenlet import getcurrent

from elastickv.kv.replication import executor, state_machine
from elastickv.kv.views.view import View
from elastickv.runtime.repair import snapshots
from elastickv.runtime.repair.outgoing_snapshot import OutgoingSnapshot
from elastickv.storage.data_dir import DataDirectory
from elastickv.storage.io.durable import disk_error
from elastickv.storage.log.segment import Segment
from elastickv.storage.state.environment import LmdbEnvironment
from elastickv.storage.state.lmdb_engine import LmdbEngine
from elastickv.storage.state.records import Records
from elastickv.transport.snapshot_files import IncomingFiles
from tests.kit.sim.node import SimDirectory, SimNode
from tests.kit.sim.streams import Stream
from tests.kit.sim.threads import SimThread
from tests.kit.sim.violation import InjectedMemoryError

if TYPE_CHECKING:
    from tests.kit.sim.failing.cluster import FailingCluster


class Way(Enum):
    IO_ERROR = errno.EIO
    NO_SPACE = errno.ENOSPC
    NO_MEMORY = "MemoryError"
    WRONG_BYTES = "wrong bytes"


Call = Callable[..., Any]
ERRORS = (Way.IO_ERROR, Way.NO_SPACE, Way.NO_MEMORY)
UNREADABLE = (Way.IO_ERROR, Way.NO_MEMORY, Way.WRONG_BYTES)


def raise_error(way: Way, call: Call, *arguments: Any) -> Any:
    raise OSError(way.value, os.strerror(way.value))


def raise_after_the_call(way: Way, call: Call, *arguments: Any) -> Any:
    """The data are written, but their sync fails."""
    call(*arguments)
    raise_error(way, call)


def raise_fault(way: Way, call: Call, *arguments: Any) -> Any:
    """For operations that translate the errors of the disk."""
    raise disk_error("an operation", way.value)


def damage_record(way: Way, call: Call, segment: Segment, offset: int, size: int) -> Any:
    """Flip a bit in the file if a later record says that the entries are committed. Other damage that is still there
    at a start is a loss of data, which needs an operator. So then only this one read is wrong."""
    if way is not Way.WRONG_BYTES:
        raise_error(way, call)
    records = call(segment, offset, size)
    commits = [later.hard_state.commit for later, begin, _ in segment.records() if begin >= offset + size]
    if records and max(commits, default=0) >= records[-1].entries[-1].index:
        last_byte = os.pread(segment._descriptor, 1, offset + size - 1)
        with segment.path.open("r+b") as file:
            file.seek(offset + size - 1)
            file.write(bytes([last_byte[0] ^ 1]))
    return []


def damage_block(way: Way, call: Call, *arguments: Any) -> Any:
    if way is not Way.WRONG_BYTES:
        raise_fault(way, call)
    block = call(*arguments)
    return block and block[:-1] + bytes([block[-1] ^ 1])


def damage_packet(way: Way, call: Call, files: IncomingFiles, packet: bytes) -> Any:
    if way is not Way.WRONG_BYTES:
        raise_error(way, call)
    return call(files, bytes(packet[:-1]) + bytes([packet[-1] ^ 1]))


def reset_stream(way: Way, call: Call, stream: Stream, data: bytes) -> Any:
    """A transport of asyncio raises no error of the socket, but closes the connection."""
    stream.abort()


@dataclass(frozen=True)
class Operation:
    owner: object
    name: str
    ways: tuple[Way, ...]
    fail: Callable[..., Any] = raise_error
    """Replaces the call, in each way but NO_MEMORY."""
    calls: int = 3
    """The failing call is one of the next so many."""
    catches_up: str = ""
    """The operation is only needed when a follower catches up, "from the log" or "with a snapshot"."""
    of_leader: bool | None = None
    """Whether only the leader calls it, or only followers."""


_SENDS = {"catches_up": "with a snapshot", "of_leader": True, "calls": 2}
_RECEIVES = {"catches_up": "with a snapshot", "of_leader": False, "calls": 1}
OPERATIONS = {
    "log: read": Operation(Segment, "read", UNREADABLE, damage_record, 6),
    "log: read for a follower": Operation(Segment, "read", UNREADABLE, damage_record, 6, "from the log", True),
    "log: write": Operation(Segment, "write", ERRORS),
    "log: sync": Operation(Segment, "write", ERRORS[:2], raise_after_the_call),
    "log: encode an entry": Operation(executor, "encode", (Way.NO_MEMORY,), of_leader=True),
    "state: apply an entry": Operation(state_machine, "_count", (Way.NO_MEMORY,)),
    "state: get": Operation(Records, "get", (Way.NO_MEMORY,), calls=40),
    "state: scan": Operation(Records, "scan_up", (Way.NO_MEMORY,)),
    "state: put": Operation(View, "put", (Way.NO_MEMORY,), calls=40, of_leader=True),
    "state: write": Operation(LmdbEnvironment, "transact", ERRORS, raise_fault),
    "state: refresh": Operation(LmdbEngine, "refresh", (Way.NO_MEMORY,)),
    "state: open a reader": Operation(LmdbEngine, "fixed_state", (Way.NO_MEMORY,)),
    "state: measure the space": Operation(SimDirectory, "space", (Way.IO_ERROR,)),
    "state: write the identity": Operation(DataDirectory, "_rewrite", ERRORS, raise_fault, **_RECEIVES),
    "snapshot: read": Operation(OutgoingSnapshot, "read", UNREADABLE, damage_block, **_SENDS),
    "snapshot: create": Operation(IncomingFiles, "open", ERRORS, **_RECEIVES),
    "snapshot: write": Operation(IncomingFiles, "write", (*ERRORS, Way.WRONG_BYTES), damage_packet, **_RECEIVES),
    "snapshot: sync": Operation(IncomingFiles, "sync", ERRORS[:2], **_RECEIVES),
    "snapshot: install": Operation(snapshots, "install", ERRORS, raise_fault, **_RECEIVES),
    "network: write": Operation(Stream, "write", (Way.IO_ERROR, Way.NO_MEMORY), reset_stream, 40),
}


class Failure:
    """Lets one operation fail in one process."""

    def __init__(self, cluster: FailingCluster, rng: Random) -> None:
        self._cluster = cluster
        self.name = rng.choice(list(OPERATIONS))
        self.operation = OPERATIONS[self.name]
        self.way = rng.choice(self.operation.ways)
        self.lasts = rng.random() < 0.4
        self._calls_left = rng.randrange(self.operation.calls)
        self.node: SimNode | None = None
        self._life = 0
        self.count = 0
        """How many calls have failed."""
        self.ended = False

    def __str__(self) -> str:
        return f"{self.name} fails with {self.way.name} {'from then on' if self.lasts else 'once'}"

    def begin(self, node: SimNode) -> None:
        """Count the calls of the present process of this node."""
        self.node, self._life = node, node.life
        node.log_is_damaged = self.damages_the_log

    @property
    def damages_the_log(self) -> bool:
        return self.operation.fail is damage_record and self.way is Way.WRONG_BYTES

    @property
    def goes_on(self) -> bool:
        return bool(self.count) and not self.ended and self.node.running and self.node.life == self._life

    @contextmanager
    def installed(self) -> Iterator[None]:
        operation = self.operation
        original = getattr(operation.owner, operation.name)

        def call(*arguments: Any) -> Any:
            if not self._is_due():
                return original(*arguments)
            self.count += 1
            self.ended = not self.lasts
            self._cluster.operation_failed()
            if self.way is Way.NO_MEMORY:
                raise InjectedMemoryError
            return operation.fail(self.way, original, *arguments)

        with patch.object(operation.owner, operation.name, call):
            yield

    @contextmanager
    def suspended(self) -> Iterator[None]:
        """For the calls with which the simulation looks at a node."""
        node, self.node = self.node, None
        try:
            yield
        finally:
            self.node = node

    def _is_due(self) -> bool:
        node, thread = self.node, getcurrent()
        if node is None or self.ended or not node.running or node.life != self._life:
            return False
        if thread.owner is not node.threads if isinstance(thread, SimThread) else _running_loop() is not node.loop:
            return False
        if node.log_is_damaged and not node.group.flushing.flushed_index:
            return False  # before its first flush, a node does not know at a start that others can repair it
        self._calls_left -= 1
        return self._calls_left < 0


_running_loop = asyncio._get_running_loop
