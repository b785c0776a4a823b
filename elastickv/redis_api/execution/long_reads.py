"""Commands that read many elements (KEYS, HGETALL, LRANGE, SUNION …) yield to other clients every few milliseconds.

Such a command starts like any other. When it is about to read more than MANY elements (`Database.will_read`), it is
interrupted by TooMany and started again in a greenlet, with a snapshot of the data (`kv.snapshot_view`). Every few
milliseconds the greenlet pauses, and the event loop continues. The snapshot makes the command atomic. Its reply waits
for the same ticket as the replies of the commands before it, and is encoded and written in pieces.

Only commands that do not write may do this (Flag.LONG_READ), and only outside of transactions and scripts. At most
MAX_LONG_READS of them run at the same time; the others wait.
"""

from __future__ import annotations

import asyncio
from collections import deque
from collections.abc import Callable, Collection, Iterable, Iterator
from itertools import chain, islice, repeat
from operator import length_hint
from random import Random
from typing import Any, Final

from greenlet import GreenletExit, getcurrent, greenlet

from elastickv.errors import Fault, KvError
from elastickv.kv.ports import Ticket
from elastickv.redis_api.codecs.replies import RESP2, RESP3, Members, Raw, encode
from elastickv.redis_api.execution.route import Route
from elastickv.redis_api.execution.session import Call, Later
from elastickv.redis_api.values.databases import Databases
from elastickv.thresholds import THRESHOLDS

MAX_LONG_READS: Final = 2
"""How many long reads may run at the same time. Each of them makes every turn of the event loop one slice longer."""
PIECE_ITEMS: Final = 512
"""Items that are encoded together."""
_NESTED: Final = frozenset((list, dict))
PIECE_BYTES: Final = 128 * 1024
"""The approximate size of the pieces in which a reply is written."""


def in_slices(handler: Callable[[Call], object]) -> Callable[[Call], object]:
    """Wrap the handler of a command that may write much, so that it runs in slices, as scripts do."""

    def run(call: Call) -> object:
        if call.session.in_exec:
            return handler(call)
        return call.state.scripts.slices.run(lambda: _encoded(call, handler(call)))

    return run


def _encoded(call: Call, reply: object) -> object:
    """Encode a large reply in pieces, with pauses in between."""
    if not isinstance(reply, list | dict):
        return reply
    parts = []
    for piece in pieces(reply, call.protocol):
        parts.append(piece)
        call.view.pause()
    return Raw(b"".join(parts))


class Pieces:
    """An encoded reply that is written piece by piece."""

    __slots__ = ("parts",)

    def __init__(self, parts: deque[bytes]) -> None:
        self.parts = parts


# A command that runs in slices may end within the first one. Then its reply is written as any other.
RESP2[Pieces] = RESP3[Pieces] = lambda reply: b"".join(reply.parts)

RETRY_AT_LEADER: Final = object()
"""Returned instead of a reply when the leader has changed: the new leader must execute the command."""


class FutureTicket:
    """Waits for the ticket of a long read, which is known only after the read has begun."""

    def __init__(self) -> None:
        self._outcome: asyncio.Future[Exception | None] = asyncio.get_running_loop().create_future()

    def after(self, ticket: Ticket | None) -> None:
        if ticket is None:
            self._outcome.set_result(None)
        else:
            ticket.wait(self)

    def release(self, ticket: Ticket) -> None:
        if not self._outcome.done():
            self._outcome.set_result(None)

    def fail(self, ticket: Ticket, fault: Exception) -> None:
        if not self._outcome.done():
            self._outcome.set_result(fault)

    async def wait(self) -> Exception | None:
        return await self._outcome


async def _yield_turn() -> None:
    """Give other clients a turn."""
    await asyncio.sleep(0)


class LongReads:
    """The long reads of one Redis server."""

    def __init__(self) -> None:
        self._slots = asyncio.Semaphore(MAX_LONG_READS)
        self.begun = 0

    def begin(self, call: Call, route: Route, argv: list[bytes]) -> Later:
        """Start the command again as a long read. It sees the data as they are now."""
        self.begun += 1
        read = _LongRead(call, route, argv)
        if call.state.on_executed is not None:
            call.state.on_executed(call.session, argv)
        ticket = FutureTicket()
        later = Later(self._run(read, ticket), depends_on=ticket.after)
        read.later = later
        return later

    async def _run(self, read: _LongRead, ticket: FutureTicket) -> object:
        try:
            async with self._slots:
                while not read.step():
                    await _yield_turn()
            fault = await ticket.wait()
            if isinstance(fault, KvError) and fault.fault is Fault.NOT_LEADER:
                return RETRY_AT_LEADER
            if fault is not None:
                raise fault
            if read.error is not None:
                raise read.error
            return Pieces(read.parts)
        finally:
            read.close()


class _LongRead:
    """One command that runs in a greenlet."""

    def __init__(self, call: Call, route: Route, argv: list[bytes]) -> None:
        session = call.session
        state = session.state
        self._view = state.store.snapshot(self._pause_when_due)
        databases = Databases(self._view, len(call.databases.numbered), Random(call.databases.rng.getrandbits(64)))
        databases.limits = call.databases.limits
        databases.load()
        self._call = Call(session, databases, self._view)
        self._call.db = databases.numbered[call.db.number]
        self._call.protocol = call.protocol
        self._call.argv = argv
        self._route = route
        self._slice_end = 0
        self._parent: Any = None
        self._worker = greenlet(self._work)
        self.later: Later
        """What the command has returned to its connection."""
        self.parts: deque[bytes] = deque()
        """The encoded reply."""
        self.error: Exception | None = None

    def step(self) -> bool:
        """Run for one slice, and return whether the command has ended."""
        started = self._call.state.stopwatch_ns()
        self._slice_end = started + THRESHOLDS.slice_ns
        self._parent = getcurrent()
        try:
            self._worker.switch()
        finally:
            self.later.spent_ns += self._call.state.stopwatch_ns() - started
        return bool(self._worker.dead)

    def _pause_when_due(self) -> None:
        if self._call.state.stopwatch_ns() > self._slice_end and getcurrent() is self._worker:
            self._parent.switch()

    def _work(self) -> None:
        try:
            found = self._route.command.handler(self._call)
            for piece in pieces(found, self._call.protocol):
                self.parts.append(piece)
                self._pause_when_due()
        except Exception as error:
            self.error = error

    def close(self) -> None:
        if not self._worker.dead:
            self._parent = getcurrent()
            self._worker.throw(GreenletExit)
        self._view.close()


def pieces(reply: object, protocol: int) -> Iterator[bytes]:
    """Encode a reply piece by piece. A large collection is emptied at the same time, because freeing a million objects
    at once would block the event loop."""
    if type(reply) is Pieces:
        yield from reply.parts
    elif type(reply) is bytes and len(reply) > PIECE_BYTES:
        yield b"$%d\r\n" % len(reply)
        yield from (reply[at : at + PIECE_BYTES] for at in range(0, len(reply), PIECE_BYTES))
        yield b"\r\n"
    elif isinstance(reply, dict) and not _is_small(reply.values()):
        yield b"%%%d\r\n" % len(reply) if protocol == 3 else b"*%d\r\n" % (2 * len(reply))
        many = len(reply) > PIECE_ITEMS
        yield from _items(chain.from_iterable(_emptied(reply) if many else reply.items()), many, protocol)
    elif isinstance(reply, list) and not _is_small(reply):
        mark = b"~" if isinstance(reply, Members) and protocol == 3 else b"*"
        yield b"%b%d\r\n" % (mark, len(reply))
        many = len(reply) > PIECE_ITEMS
        yield from _items(chain.from_iterable(_drained(reply)) if many else iter(reply), many, protocol)
    else:
        yield encode(reply, protocol)


def _is_small(items: Collection[object]) -> bool:
    return len(items) <= PIECE_ITEMS and _NESTED.isdisjoint(map(type, items)) and _bytes_of(items) <= PIECE_BYTES


def _bytes_of(items: Iterable[object]) -> int:
    """Without those in nested items."""
    return sum(map(length_hint, items))


def _items(items: Iterator[object], many: bool, protocol: int) -> Iterator[bytes]:
    """Of few items each may be large, as the keys of SCAN are. Many are encoded together, as long as they are small."""
    count = 1
    while chunk := list(islice(items, count)):
        size = 0
        if count == 1 or _bytes_of(chunk) > PIECE_BYTES:
            for piece in chain.from_iterable(map(pieces, chunk, repeat(protocol))):
                size += len(piece)
                yield piece
        else:
            piece = encode(chunk, protocol).partition(b"\r\n")[2]
            size = len(piece)
            yield piece
        count = min(2 * count, PIECE_ITEMS) if many and 2 * size <= PIECE_BYTES else max(count // 2, 1)


def _drained(items: list[Any]) -> Iterator[list[Any]]:
    items.reverse()
    while items:
        yield items[: -PIECE_ITEMS - 1 : -1]
        del items[-PIECE_ITEMS:]


def _emptied(mapping: dict[Any, Any]) -> Iterator[tuple[object, object]]:
    """Remove and yield the items in order. The keys are copied first, because finding the first entry of a dict is slow
    after many of its first entries were deleted."""
    keys = list(mapping)
    keys.reverse()
    while keys:
        key = keys.pop()
        yield key, mapping.pop(key)
