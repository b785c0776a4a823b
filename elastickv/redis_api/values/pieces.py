"""What `elastickv import` asks of a `Kind`: commands that each add a small piece of a value, and rules for following
the replication stream of another server."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from typing import Any, Final, NamedTuple

from elastickv.redis_api.codecs.rdb import Reader

PIECE_BYTES: Final = 256 << 10
PIECE_ELEMENTS: Final = 1000

Batch = list[tuple[Any, list[bytes]]]
"""Elements, each with its `Kind.words`."""


class Piece(NamedTuple):
    command: list[bytes]
    elements: int = 0
    """The number of elements that the command adds."""
    expiring: bool = False
    """Whether the added elements have a deadline."""


class Edit(NamedTuple):
    """A command in a replication stream that changes one key, which is its first argument."""

    command: list[bytes]
    is_plain: bool
    """Whether the command has the same effect on every server. Otherwise the key must be copied again."""
    replaces_value: bool = False
    placeholder: list[bytes] | None = None
    """If the command may create the key: a command that creates it with any value, unless it exists."""


class ReplicationRules(NamedTuple):
    """The commands of a type that cannot simply be taken from the replication stream of another server."""

    rewritten: Mapping[bytes, Callable[[list[bytes]], list[list[bytes]]]] = {}
    """Command -> the function that gives it the form in which the cluster accepts it from a client."""
    harmless: tuple[str, ...] = ()
    """The prefixes of error replies that can be ignored."""
    with_time_options: tuple[bytes, ...] = ()
    """The commands in which options such as EX follow the key."""
    resume: str = ""
    """A script that subtracts ARGV[1] from the postponed deadlines of elements in KEYS, from the cursor ARGV[2] on. It
    does a limited amount of work, and returns how many keys are done, and the cursor within the next one."""
    rewritten_from_valkey: Mapping[bytes, Callable[[list[bytes]], list[list[bytes]]]] = {}
    """Like `rewritten`, for commands that have another effect in Valkey."""
    edits: Callable[[list[bytes]], list[Edit]] | None = None
    """Returns the `Edit`s of a command, or none for a command of another type. Only set for a type whose commands
    differ between servers."""
    refused: Mapping[bytes, str] = {}
    """Command that ends the import -> what its key holds."""


class Undumped(NamedTuple):
    """What a value may have that neither DUMP nor an RDB file holds."""

    loss: str
    """The kind for --acceptLoss."""
    what: str
    request: tuple[bytes, ...]
    """Followed by the key, this command replies with names and values."""
    defaults: Mapping[bytes, int]
    """The names that matter, with their values if there is nothing to lose."""


class RdbValue(NamedTuple):
    """The value of the key `name` in the RDB format. Its strings have `size` bytes."""

    name: bytes
    kind: int
    size: int
    reader: Callable[[], Reader]
    """Returns a reader at the beginning of the value. Earlier readers become invalid."""
    room: int

    def each(self, read: Callable[[Reader], Iterator[Any]]) -> Iterator[Any]:
        """Yield the parts that `read` yields. `room` limits the memory for each part, not for all parts together."""
        reader = self.reader()
        reader.room = self.room
        for part in read(reader):
            yield part
            reader.room = self.room

    def batches(self, read: Callable[[Reader], Iterator[Any]], words: Callable[[Any], list[bytes]]) -> Iterator[Batch]:
        """Yield as many elements at a time as one command should add."""
        batch: Batch = []
        size = 0
        for element in self.each(read):
            arguments = words(element)
            more = sum(map(len, arguments))
            if batch and (size + more > PIECE_BYTES or len(batch) == PIECE_ELEMENTS):
                yield batch
                batch, size = [], 0
            batch.append((element, arguments))
            size += more
        if batch:
            yield batch
