"""A compact copy of an LMDB environment that needs no disk space: LMDB writes it into a pipe while it is being read.

The copy shows one read transaction, and has the same bytes however often it is read. LMDB cannot use the pages of this
transaction again until the copy is closed, so the file grows by what is written meanwhile.
"""

from __future__ import annotations

import fcntl
import os
import threading
from collections.abc import Callable
from contextlib import suppress
from typing import Final

import lmdb

from elastickv.errors import Fault, KvError
from elastickv.storage.lmdb_read_ahead import WINDOW_BYTES, ReadAhead

BLOCK_BYTES: Final = 1 << 20


class _Pass:
    """A thread that writes the copy from its beginning, as fast as it is read."""

    def __init__(
        self, environment: lmdb.Environment, transaction: lmdb.Transaction[bytes], ahead: ReadAhead | None
    ) -> None:
        self.position = 0
        self._requests = None if ahead is None else ahead.for_copy()
        self._requested = 0
        self._error: lmdb.Error | None = None
        # Not a socket: after EPIPE, LMDB waits for a SIGPIPE, which only a pipe is sure to send.
        reading, writing = os.pipe()
        with suppress(OSError):  # a small pipe is only slower
            fcntl.fcntl(writing, fcntl.F_SETPIPE_SZ, BLOCK_BYTES)
        self._pipe = os.fdopen(reading, "rb")

        def write() -> None:
            try:
                environment.copyfd(writing, compact=True, txn=transaction)
            except lmdb.Error as error:
                self._error = error
            finally:
                os.close(writing)

        self._thread = threading.Thread(target=write, name="copy of the state", daemon=True)
        self._thread.start()

    def read(self, size: int) -> bytes:
        """Return the next `size` bytes of the copy, or fewer at its end. Raises lmdb.Error."""
        while self._requests and self._requested < self.position + WINDOW_BYTES and (more := next(self._requests, 0)):
            self._requested += more
        data = self._pipe.read(size)
        if len(data) < size and self._error is not None:
            raise self._error
        self.position += len(data)
        return data

    def close(self) -> None:
        if self._requests is not None:
            self._requests.close()
        self._pipe.close()
        self._thread.join()


class LmdbCopy:
    """The compact copy of one read transaction. The methods wait for the disk, and may be called on any thread."""

    def __init__(
        self,
        environment: lmdb.Environment,
        closed: Callable[[LmdbCopy], None],
        read_ahead: Callable[[lmdb.Transaction[bytes]], ReadAhead | None] = lambda _: None,
        damage: Callable[[Exception], KvError | None] = lambda _: None,
    ) -> None:
        self._environment = environment
        self._transaction = environment.begin()
        self._ahead = read_ahead(self._transaction)
        self._damage = damage
        self._closed = closed
        self._lock = threading.Lock()
        self._pass: _Pass | None = None
        self._why_closed = ""

    def read(self, offset: int, size: int, stop: threading.Event) -> bytes:
        """Return `size` bytes, or fewer at the end. A read that is not sequential may have to read everything before
        `offset`. Raises KvError when the copy is closed, or `stop` is set."""
        try:
            return self._read(offset, size, stop)
        except lmdb.Error as error:
            raise self._damage(error) or KvError(Fault.INTERNAL, f"the state cannot be copied: {error}") from error

    def _read(self, offset: int, size: int, stop: threading.Event) -> bytes:
        while not stop.is_set():
            with self._lock:
                if self._why_closed:
                    break
                if self._pass is None or self._pass.position > offset:
                    self._end_pass()
                    self._pass = _Pass(self._environment, self._transaction, self._ahead)
                gap = offset - self._pass.position
                if not gap:
                    return self._pass.read(size)
                if not self._pass.read(min(gap, BLOCK_BYTES)):
                    return b""
        raise KvError(Fault.OVERLOAD, self._why_closed or "the copy of the state was stopped")

    def close(self, why: str = "the copy of the state is closed") -> None:
        """End the transaction. `why` is the message of later reads."""
        self._why_closed = self._why_closed or why  # before the lock, which a reader would take again and again
        with self._lock:
            self._end_pass()
            self._transaction.abort()
        self._closed(self)

    def _end_pass(self) -> None:
        if self._pass is not None:
            self._pass.close()
            self._pass = None
