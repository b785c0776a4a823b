"""What waits in a client's connection: the entries of its backlog, and the replies in its outbox."""

from __future__ import annotations

from collections import deque
from collections.abc import Iterable, Sequence
from typing import TypeAlias

from elastickv.kv.ports import Ticket
from elastickv.redis_api.codecs.resp import Words
from elastickv.redis_api.execution.footprint import COMMAND_BYTES, of_command, of_commands
from elastickv.redis_api.execution.session import SavedSession


class Answered:
    """A command whose reply is known."""

    __slots__ = ("last", "reply", "wrote")

    def __init__(self, reply: bytes, *, wrote: bool = False, last: bool = False) -> None:
        self.reply = reply
        self.wrote = wrote
        """Whether the command writes."""
        self.last = last
        """The connection is closed after this reply."""


class Transaction:
    """An EXEC that is repeated."""

    def __init__(self, queue: list[Words]) -> None:
        self.queue = queue
        self._bytes = 0

    def held_bytes(self) -> int:
        self._bytes = self._bytes or of_commands(self.queue)
        return self._bytes


class Restore:
    """Gives the session the state in which the client sent the following commands."""

    def __init__(self, saved: SavedSession) -> None:
        self.saved = saved
        self.open: tuple[list[Words], bool, int] | None = None
        """`queue`, `queue_failed` and `database_in_queue` of a MULTI that has no EXEC yet."""


Entry: TypeAlias = Words | Answered | Transaction | Restore


def first_commands(backlog: deque[Entry], most: int) -> list[Words]:
    commands: list[Words] = []
    for entry in backlog:
        if not isinstance(entry, list) or len(commands) == most:
            break
        commands.append(entry)
    return commands


def bytes_of(entries: Iterable[Entry]) -> int:
    """Return the memory of these entries."""
    size = 0
    for entry in entries:
        if isinstance(entry, list):
            size += of_command(entry)
        elif isinstance(entry, Transaction):
            size += entry.held_bytes()
        else:
            size += COMMAND_BYTES + (len(entry.reply) if isinstance(entry, Answered) else 0)
    return size


class PendingReplies:
    """Replies that are sent together, and the ticket that they wait for."""

    __slots__ = ("arrived_at", "before", "parts", "requests", "retry", "ticket", "wrote")

    def __init__(self, parts: list[bytes], arrived_at: int = 0, wrote: bool = False) -> None:
        self.parts = parts
        """One encoded reply for each command; b"" if the client has turned it off."""
        self.arrived_at = arrived_at
        """When the commands arrived, in `stopwatch_ns()`; 0 if their duration is not measured."""
        self.wrote = wrote
        """One of the commands writes."""
        self.ticket: Ticket | None = None
        """What the replies wait for; None if they wait only for earlier replies."""
        self.requests: Sequence[Entry] = ()
        """For each reply, the request to execute again if it turns out not to be in the log."""
        self.before: SavedSession | None = None
        """The state of the session before the first of `requests`."""
        self.retry = False
