"""Makes a file of the parts that arrive from a node."""

from __future__ import annotations

import io
from collections.abc import Iterable
from typing import TYPE_CHECKING, BinaryIO

if TYPE_CHECKING:
    from _typeshed import WriteableBuffer


def stream_of(parts: Iterable[bytes], copy: BinaryIO | None) -> BinaryIO:
    """Each part is written to `copy` before it is read."""
    return io.BufferedReader(_Parts(parts, copy), 1 << 18)


class _Parts(io.RawIOBase):
    def __init__(self, parts: Iterable[bytes], copy: BinaryIO | None) -> None:
        self._parts = filter(None, parts)
        self._copy = copy
        self._rest = memoryview(b"")

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: WriteableBuffer) -> int:
        if not self._rest:
            part = next(self._parts, b"")
            if self._copy is not None:
                self._copy.write(part)
            self._rest = memoryview(part)
        space = memoryview(buffer).cast("B")
        size = min(len(space), len(self._rest))
        space[:size] = self._rest[:size]
        self._rest = self._rest[size:]
        return size
