"""The name of the request that the event loop has last begun or continued, for the message of the watchdog.

The name is in shared memory, because a process that hangs with the interpreter lock can tell nothing any more. It is
not removed when the request ends, which would double the cost.
"""

from __future__ import annotations

import mmap
import os
from typing import Final

LABEL_BYTES: Final = 64


def label(name: str) -> bytes:
    """Prepare the name of a command or an operation for `Activity.note`. It must not come from a client."""
    return name.encode()[:LABEL_BYTES].ljust(LABEL_BYTES)


NO_REQUEST: Final = label("")


def _file_in_memory() -> int:
    """A Python for old C libraries, such as conda's, lacks `memfd_create`. A file on a disk could block `note`."""
    if hasattr(os, "memfd_create"):
        return os.memfd_create("activity")
    return os.open("/dev/shm", os.O_TMPFILE | os.O_RDWR, 0o600)


class Activity:
    def __init__(self) -> None:
        self._memory = mmap.mmap(-1, LABEL_BYTES, mmap.MAP_PRIVATE)
        self._noted = b""
        self.note(NO_REQUEST)

    def note(self, request: bytes) -> None:
        """`request` is a `label`."""
        if request is not self._noted:
            self._memory[:] = self._noted = request

    @property
    def label(self) -> bytes:
        return self._memory[:]

    def share(self) -> int:
        """Return a file descriptor from which another process can read the label. The caller must close it."""
        try:
            descriptor = _file_in_memory()
        except OSError:
            return os.open(os.devnull, os.O_RDONLY)  # the other process then names no request
        os.write(descriptor, NO_REQUEST)
        self._memory, self._noted = mmap.mmap(descriptor, LABEL_BYTES), NO_REQUEST
        return descriptor


ACTIVITY: Final = Activity()
