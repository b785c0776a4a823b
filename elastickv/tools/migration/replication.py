"""Receives the data of a running Redis or Valkey and then its changes, like one of its replicas (PSYNC)."""

from __future__ import annotations

import io
import socket
import ssl
import threading
import time
from collections.abc import Callable, Iterator
from contextlib import suppress
from typing import Final

from elastickv.redis_api.codecs.resp import encode_command
from elastickv.tools.migration.backlog import Backlog
from elastickv.tools.migration.errors import TransferError
from elastickv.tools.migration.rdb_file import RdbReader

_ACK_SECONDS: Final = 0.2
_SILENT_SECONDS: Final = 60
_VALKEY_VERSION: Final = "9.1.0"
"""A replica that names no version gets the format of Valkey 7.2, or nothing if fields of hashes expire."""
_CLOSED: Final = (
    "the source has closed the connection, as after a restart, a failover, or when its client-output-buffer-limit for "
    "replicas is too small"
)


class Replication:
    """A connection to the source. Read the result of `begin` to its end, then `commands`.

    Methods raise OSError and TransferError.
    """

    def __init__(
        self, host: str, port: int, username: str = "", password: str = "", tls: ssl.SSLContext | None = None
    ) -> None:
        self._address = host, port
        self._credentials = [username, password] if username else [password] if password else []
        self._tls = tls
        self._socket: socket.socket | None = None
        self._backlog = Backlog()
        self._file = io.BufferedReader(self._backlog, 1 << 16)
        self._receiver = threading.Thread(target=self._receive, name="receiving", daemon=True)
        self._following = False
        self._end_mark = b""
        self.history = ""
        """The ID of the replication stream. INFO on the source shows it as master_replid."""
        self.offset = 0
        """How much of the replication stream was read. INFO on the source shows the total as master_repl_offset."""
        self.executed: Callable[[], int] = int
        """Returns the offset that the cluster has executed. The source counts that as a copy for WAIT."""
        self._ended = threading.Event()

    def begin(self) -> RdbReader:
        """Connect, and wait until the source sends its data."""
        self._socket = socket.create_connection(self._address, timeout=_SILENT_SECONDS)
        if self._tls is not None:
            self._socket = self._tls.wrap_socket(self._socket, server_hostname=self._address[0])
        if self._ended.is_set():
            raise TransferError("the import has ended")
        if self._credentials:
            self._ask("AUTH", *self._credentials)
        self._ask("REPLCONF", "capa", "eof", "capa", "psync2")
        with suppress(TransferError):  # only Valkey knows this
            self._ask("REPLCONF", "version", _VALKEY_VERSION)
        kind, self.history, offset = self._ask("PSYNC", "?", "-1").split(" ")
        if kind != "FULLRESYNC":
            raise TransferError(f"the source answered {kind} instead of FULLRESYNC")
        self.offset = int(offset)
        self._receiver.start()
        size = self._line(self._file.readline)  # or the mark that follows the RDB file
        if size.startswith(b"$EOF:"):
            self._end_mark = size[5:]
        elif not size.startswith(b"$"):
            raise TransferError(f"the source sends no data: {size.decode(errors='replace')}")
        return RdbReader(self)

    def read(self, size: int, /) -> bytes:
        return self._file.read(size)

    def _ask(self, *words: str) -> str:
        assert self._socket is not None
        self._send(*words)
        with self._socket.makefile("rb", 0) as unbuffered:
            answer = self._line(unbuffered.readline)
        if not answer.startswith(b"+"):
            raise TransferError(f"the source refuses {words[0]}: {answer[1:].decode(errors='replace')}")
        return answer[1:].decode()

    def _send(self, *words: str) -> None:
        assert self._socket is not None
        self._socket.sendall(encode_command([word.encode() for word in words]))

    def _line(self, read: Callable[[], bytes]) -> bytes:
        """Read a line. Empty lines tell that the source is still working."""
        while True:
            line = read()
            if not line:
                raise TransferError(_CLOSED)
            if line.strip():
                return line.rstrip(b"\r\n")

    def commands(self) -> Iterator[tuple[list[bytes], int]]:
        """Yield the words of each command and the offset of its end, for ever."""
        if self.read(len(self._end_mark)) != self._end_mark:
            raise TransferError("the data of the source does not end as expected")
        self._following = True
        while True:
            line = self._file.readline()
            if line in (b"\n", b"\r\n"):
                self.offset += len(line)
                continue
            words, size = [], len(line)
            for _ in range(_number(line, b"*")):
                head = self._file.readline()
                word = self.read(_number(head, b"$") + 2)
                words.append(word[:-2])
                size += len(head) + len(word)
            self.offset += size
            yield words, self.offset

    def _receive(self) -> None:
        """Fill the backlog, and tell the source what was executed, or it would close the connection after a minute.

        One thread does both, because a TLS connection must not be used by two.
        """
        assert self._socket is not None
        heard, acknowledged = time.monotonic(), 0.0
        try:
            self._socket.settimeout(_ACK_SECONDS)
            while not self._ended.is_set():
                try:
                    data = self._socket.recv(1 << 18)
                except TimeoutError:
                    if time.monotonic() - heard > _SILENT_SECONDS:
                        raise TransferError("the source has sent nothing for a minute") from None
                else:
                    if not data:
                        break
                    self._backlog.put(data)
                    heard = time.monotonic()
                if time.monotonic() - acknowledged >= _ACK_SECONDS:
                    acknowledged = time.monotonic()
                    self._send("REPLCONF", "ACK", str(self.executed() if self._following else 0))
        except TransferError as error:
            self._backlog.end(error)
        except OSError as error:
            self._backlog.end(TransferError(f"{_CLOSED}: {error.strerror or error}"))
        finally:
            self._backlog.end(TransferError(_CLOSED))

    def interrupt(self) -> None:
        """Let the thread that reads fail."""
        self._ended.set()
        self._backlog.discard()
        if self._socket is not None:
            with suppress(OSError):
                socket.socket.shutdown(self._socket, socket.SHUT_RDWR)  # that of TLS would take away its state

    def close(self) -> None:
        self.interrupt()
        if self._receiver.is_alive():
            self._receiver.join()
        self._backlog.discard()
        if self._socket is not None:
            self._socket.close()


def _number(line: bytes, kind: bytes) -> int:
    if not line.startswith(kind) or not line.endswith(b"\n"):
        raise TransferError(_CLOSED)
    return int(line[1:])
