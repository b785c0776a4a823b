"""Receives the data of a running Redis or Valkey and then its changes, like one of its replicas (PSYNC)."""

from __future__ import annotations

import socket
import threading
from collections.abc import Iterator
from contextlib import ExitStack, suppress
from typing import Final

from elastickv.redis_api.codecs.resp import encode_command
from elastickv.tools.migration.errors import TransferError
from elastickv.tools.migration.rdb_file import RdbReader

_ACK_SECONDS: Final = 1.0
_CLOSED: Final = (
    "the source has closed the connection, as after a restart, a failover, or when its client-output-buffer-limit for "
    "replicas is too small"
)


class Replication:
    """A connection to the source. Read the result of `begin` to its end, then `commands`.

    Methods raise OSError and TransferError.
    """

    def __init__(self, host: str, port: int, username: str = "", password: str = "") -> None:
        self._address = host, port
        self._credentials = [*([username] if username else []), password] if password else []
        self._opened = ExitStack()
        self._socket: socket.socket | None = None
        self._end_mark = b""
        self.history = ""
        """The ID of the replication stream. INFO on the source shows it as master_replid."""
        self.offset = 0
        """How much of the replication stream was read. INFO on the source shows the total as master_repl_offset."""
        self._ended = threading.Event()

    def begin(self) -> RdbReader:
        """Connect, and wait until the source sends its data."""
        self._socket = self._opened.enter_context(socket.create_connection(self._address, timeout=60))
        self._file = self._opened.enter_context(self._socket.makefile("rb", 1 << 20))
        if self._ended.is_set():
            raise TransferError("the import has ended")
        if self._credentials:
            self._ask("AUTH", *self._credentials)
        self._ask("REPLCONF", "capa", "eof", "capa", "psync2")
        kind, self.history, offset = self._ask("PSYNC", "?", "-1").split(" ")
        if kind != "FULLRESYNC":
            raise TransferError(f"the source answered {kind} instead of FULLRESYNC")
        self.offset = int(offset)
        size = self._line()  # or the mark that follows the RDB file
        if size.startswith(b"$EOF:"):
            self._end_mark = size[5:]
        elif not size.startswith(b"$"):
            raise TransferError(f"the source sends no data: {size.decode(errors='replace')}")
        return RdbReader(self)

    def read(self, size: int, /) -> bytes:
        data: bytes = self._file.read(size)
        if len(data) < size:
            raise TransferError(_CLOSED)
        return data

    def _ask(self, *words: str) -> str:
        self._send(*words)
        answer = self._line()
        if not answer.startswith(b"+"):
            raise TransferError(f"the source refuses {words[0]}: {answer[1:].decode(errors='replace')}")
        return answer[1:].decode()

    def _send(self, *words: str) -> None:
        assert self._socket is not None
        self._socket.sendall(encode_command([word.encode() for word in words]))

    def _line(self) -> bytes:
        """Read a line. Empty lines tell that the source is still working."""
        while True:
            line = self._file.readline()
            if not line:
                raise TransferError(_CLOSED)
            if line.strip():
                return line.rstrip(b"\r\n")

    def commands(self) -> Iterator[tuple[list[bytes], int]]:
        """Yield the words of each command and the offset of its end, for ever."""
        if self.read(len(self._end_mark)) != self._end_mark:
            raise TransferError("the data of the source does not end as expected")
        threading.Thread(target=self._acknowledge, name="acknowledge", daemon=True).start()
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

    def _acknowledge(self) -> None:
        """Tell the source what was received. Otherwise it would close the connection after a minute."""
        with suppress(OSError):
            while not self._ended.is_set():
                self._send("REPLCONF", "ACK", str(self.offset))
                self._ended.wait(_ACK_SECONDS)

    def interrupt(self) -> None:
        """Let the thread that reads fail."""
        self._ended.set()
        if self._socket is not None:
            with suppress(OSError):
                self._socket.shutdown(socket.SHUT_RDWR)

    def close(self) -> None:
        self._ended.set()
        self._opened.close()


def _number(line: bytes, kind: bytes) -> int:
    if not line.startswith(kind) or not line.endswith(b"\n"):
        raise TransferError(_CLOSED)
    return int(line[1:])
