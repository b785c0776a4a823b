"""Builds large bytes in several steps.

Filling new memory takes about a millisecond for each megabyte, because the kernel has to provide each page. So joining
the pieces of a large value at once would block the event loop.
"""

from __future__ import annotations

import ctypes
from collections.abc import Callable
from io import BytesIO
from typing import Final

_allocate: Final[Callable[[None, int], bytes]] = ctypes.PYFUNCTYPE(ctypes.py_object, ctypes.c_char_p, ctypes.c_ssize_t)(
    ("PyBytes_FromStringAndSize", ctypes.pythonapi)
)
"""Unlike `bytes(size)`, this does not fill the memory."""


class Builder:
    """Joins pieces into bytes, copying each piece once. The unfilled part takes address space, but no memory."""

    def __init__(self, size: int) -> None:
        # BytesIO neither copies bytes that only it refers to, nor the result.
        self._stream = BytesIO(_allocate(None, size))

    def add(self, piece: bytes | memoryview) -> None:
        self._stream.write(piece)

    def finish(self) -> bytes:
        """Return what was added, even if that is less or more than the announced size."""
        with self._stream as stream:
            stream.truncate()
            return stream.getvalue()
