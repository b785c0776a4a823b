"""Keeps what a source has sent until the cluster has taken it."""

from __future__ import annotations

import io
import tempfile
import threading
from collections import deque
from typing import IO, Any

from elastickv.tools.migration.errors import TransferError

IN_MEMORY = 16 << 20


class Backlog(io.RawIOBase):
    """A pipe between two threads whose writer never waits. What does not fit into memory goes to a temporary file.

    A source disconnects a replica that reads too slowly, and keeps the changes for it in its own memory until then.
    """

    def __init__(self) -> None:
        self._changed = threading.Condition()
        self._chunks: deque[bytes] = deque()
        """The data in memory, which are older than the data in the file."""
        self._chunk_bytes = 0
        self._file: IO[bytes] | None = None
        self._start = self._end = 0
        self._error: Exception | None = None

    def put(self, data: bytes) -> None:
        with self._changed:
            if self._file is None and self._chunk_bytes < IN_MEMORY:
                self._chunks.append(data)
                self._chunk_bytes += len(data)
            else:
                try:
                    self._file = self._file or tempfile.TemporaryFile()  # noqa: SIM115 (it outlives this call)
                    self._file.seek(self._end)
                    self._end += self._file.write(data)
                    self._file.flush()
                except OSError as error:
                    raise no_room(error) from None
            self._changed.notify()

    def end(self, error: Exception) -> None:
        """End the stream. The reader gets this error after all data."""
        with self._changed:
            self._error = self._error or error
            self._changed.notify()

    def discard(self) -> None:
        with self._changed:
            self._chunks.clear()
            self._chunk_bytes = 0
            self._drop_file()

    def readable(self) -> bool:
        return True

    def readinto(self, buffer: Any, /) -> int:
        with self._changed:
            while not self._chunks and self._start == self._end:
                if self._error:
                    raise self._error
                self._changed.wait()
            data = self._from_memory(len(buffer)) if self._chunks else self._from_file(len(buffer))
        buffer[: len(data)] = data
        return len(data)

    def _from_memory(self, most: int) -> bytes:
        data = self._chunks.popleft()
        if len(data) > most:
            self._chunks.appendleft(data[most:])
        self._chunk_bytes -= min(len(data), most)
        return data[:most]

    def _from_file(self, most: int) -> bytes:
        assert self._file is not None
        self._file.seek(self._start)
        data = self._file.read(min(most, self._end - self._start))
        self._start += len(data)
        if self._start == self._end:
            self._drop_file()
        return data

    def _drop_file(self) -> None:
        if self._file is not None:
            self._file.close()
        self._file, self._start, self._end = None, 0, 0


def no_room(error: OSError) -> TransferError:
    return TransferError(
        f"a temporary file cannot be written: {error.strerror or error}; set TMPDIR or --scratch to another place"
    )
