"""How `elastickv import` writes a value of any size: with commands that each add a small piece (`Kind.pieces`)."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any, Final, NamedTuple

from elastickv.redis_api.codecs.rdb import Reader

PIECE_BYTES: Final = 256 << 10
PIECE_ELEMENTS: Final = 1000

Batch = list[tuple[Any, list[bytes]]]
"""Elements, each with its `Kind.words`."""


class Piece(NamedTuple):
    command: list[bytes]
    elements: int = 0
    """How many it adds."""
    expiring: bool = False
    """Whether these have a deadline."""
    needs_format_2: str = ""
    """Why, if it does."""


class Encoded(NamedTuple):
    """The value of the key `name` in the RDB format. Its strings have `size` bytes."""

    name: bytes
    kind: int
    size: int
    reader: Callable[[], Reader]
    """Reads the value from its beginning. Former readers become invalid."""
    room: int

    def each(self, read: Callable[[Reader], Iterator[Any]]) -> Iterator[Any]:
        """Yield what `read` does. `room` limits the memory for each part, not for all together."""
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
