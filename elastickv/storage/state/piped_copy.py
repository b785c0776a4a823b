"""LMDB's own compact copy, for files of LMDB 1.0, whose pages `layout` cannot read. LMDB writes it into a pipe."""

from __future__ import annotations

import fcntl
import os
import threading
from contextlib import suppress
from typing import Final

import lmdb

from elastickv.storage.io.bulk import BulkThrottle

_PIPE_BYTES: Final = 1 << 20


class _Pass:
    """A thread that writes the copy from its beginning, as fast as it is read."""

    def __init__(self, environment: lmdb.Environment, transaction: lmdb.Transaction[bytes]) -> None:
        self.position = 0
        self._error: lmdb.Error | None = None
        # Not a socket: after EPIPE, LMDB waits for a SIGPIPE, which only a pipe is sure to send.
        reading, writing = os.pipe()
        with suppress(OSError):  # a small pipe is only slower
            fcntl.fcntl(writing, fcntl.F_SETPIPE_SZ, _PIPE_BYTES)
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
        data = self._pipe.read(size)
        if len(data) < size and self._error is not None:
            raise self._error
        self.position += len(data)
        return data

    def close(self) -> None:
        self._pipe.close()
        self._thread.join()


class PipedCopy:
    def __init__(
        self, environment: lmdb.Environment, transaction: lmdb.Transaction[bytes], throttle: BulkThrottle
    ) -> None:
        self._environment = environment
        self._transaction = transaction
        self._throttle = throttle
        self._pass: _Pass | None = None

    def read(self, offset: int, size: int) -> bytes:
        """Return up to `size` bytes, and none at the end. Going back reads everything before `offset` again. Raises
        lmdb.Error and Stopped."""
        if self._pass is None or self._pass.position > offset:
            self.close()
            self._pass = _Pass(self._environment, self._transaction)
        while gap := offset - self._pass.position:
            self._throttle.pause()
            if not self._pass.read(min(gap, _PIPE_BYTES)):
                return b""
        return self._pass.read(size)

    def close(self) -> None:
        if self._pass is not None:
            self._pass.close()
            self._pass = None
