"""What waits in a client connection: commands and markers in its backlog, and replies in its outbox."""

from __future__ import annotations

from mypy_extensions import mypyc_attr

from elastickv.kv.ports import Ticket
from elastickv.redis_api.codecs.arguments import string_to_integer
from elastickv.redis_api.codecs.resp import Words


class PendingReplies:
    """Replies that are sent together, and the ticket that they wait for."""

    __slots__ = (
        "arrived_at",
        "commands",
        "database",
        "parts",
        "retry",
        "ticket",
        "watched",
        "watches",
        "wrote",
    )

    def __init__(
        self,
        ticket: Ticket | None,
        parts: list[bytes],
        commands: list[Words],
        database: int,
        arrived_at: int = 0,
        wrote: bool = False,
    ) -> None:
        self.ticket = ticket
        """None if they only wait for the replies before them."""
        self.parts = parts
        """One encoded reply for each command."""
        self.commands = commands
        """What to execute again if they turn out not to be in the log."""
        self.database = database
        """The number of the database that was selected before the first command."""
        self.arrived_at = arrived_at
        """When the commands arrived, in `stopwatch_ns()`; 0 if their duration is not measured."""
        self.wrote = wrote
        """One of the commands writes."""
        self.retry = False
        """The commands are not in the log and must be executed again."""
        self.watched = False
        """The session watched keys before the first command. When the commands are retried, nothing watches them."""
        self.watches = False
        """All watched keys were watched by these commands, which watch them again when they are retried."""


@mypyc_attr(native_class=False)
class Fixed(Words):
    """A marker in the backlog: a reply that is already known."""

    __slots__ = ("last", "reply", "wrote")

    def __init__(self, reply: bytes, *, wrote: bool = False, last: bool = False) -> None:
        super().__init__((b"",))
        self.reply = reply
        self.wrote = wrote
        """It answers a command that writes."""
        self.last = last
        """The connection is closed after this reply."""


@mypyc_attr(native_class=False)
class SelectAgain(Words):
    """A marker in the backlog: select this database before the following commands."""

    __slots__ = ("number", "queue", "queue_failed", "watches_lost")

    def __init__(self, number: int, *, watches_lost: bool) -> None:
        super().__init__((b"",))
        self.number = number
        self.watches_lost = watches_lost
        """Changes of watched keys may have been missed, so the next EXEC answers nil."""
        self.queue: list[Words] | None = None
        """The transaction that the client had begun after the commands that are executed again."""
        self.queue_failed = False


@mypyc_attr(native_class=False)
class Transaction(Words):
    """A complete transaction, which is sent to the leader as ELASTICKV.EXEC."""

    __slots__ = ("depends_on_watch", "local_positions", "queue", "selects")

    def __init__(self, queue: list[Words], depends_on_watch: bool) -> None:
        super().__init__((b"ELASTICKV.EXEC",))
        self.queue = queue
        self.depends_on_watch = depends_on_watch
        """The client has watched keys. If the transaction is sent to another node than the one that watches them, it
        answers nil."""
        self.local_positions: list[int] = []
        """Positions of commands that the client's own node answers (Flag.LOCAL)."""
        self.selects: list[tuple[int, bytes]] = []
        """Positions of SELECT among the commands that are sent, and their databases."""


def queue_in(argv: Words) -> list[Words] | None:
    """Return the commands in the arguments of ELASTICKV.EXEC, which are (number-of-words word ...) for each command;
    None if they are malformed."""
    if type(argv) is Transaction:
        return argv.queue
    queue: list[Words] = []
    at = 1
    while at < len(argv):
        count = string_to_integer(argv[at])
        if count is None or count < 1 or at + count >= len(argv):
            return None
        queue.append(argv[at + 1 : at + 1 + count])
        at += 1 + count
    return queue
