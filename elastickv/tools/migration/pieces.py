"""Turns a value of any size into commands that each write a small piece of it."""

from __future__ import annotations

from collections.abc import Iterator

from elastickv.redis_api.values.kinds import KINDS
from elastickv.redis_api.values.pieces import RdbValue
from elastickv.tools.migration.rdb_file import LargeKey

Command = list[bytes]


class Pieces:
    """The commands for a key that does not exist, without its expiry time. Iteration raises rdb.BadFormat, which is
    TooLarge for an element that is far above `most_bytes`."""

    def __init__(self, key: LargeKey, most_bytes: int) -> None:
        self._kind = KINDS[key.type]
        self._value = RdbValue(key.name, key.kind, key.size, key.reader, 2 * most_bytes)
        self.length_command = self._kind.count_request(key.name)
        self.elements = 0
        """How many elements the commands so far have added."""
        self.expiring = 0
        """How many of these elements may have expired."""

    def __iter__(self) -> Iterator[Command]:
        for piece in self._kind.pieces(self._value):
            self.elements += piece.elements
            self.expiring += piece.elements if piece.expiring else 0
            yield piece.command
