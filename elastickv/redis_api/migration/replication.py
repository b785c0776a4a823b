"""Receives the data of a running Redis or Valkey and then its changes, like one of its replicas (PSYNC)."""

from __future__ import annotations

import socket
import threading
from collections.abc import Iterator
from contextlib import suppress
from typing import Final

from elastickv.redis_api.codecs.resp import encode_command
from elastickv.redis_api.migration.rdb_file import RdbReader

_ACK_SECONDS: Final = 1.0


class ReplicationError(Exception):
    """The message says what the source has refused."""


class Replication:
    """A connection to the source. First read `rdb` to its end, then `commands`."""

    def __init__(self, host: str, port: int, username: str = "", password: str = "") -> None:
        """Raises OSError and ReplicationError."""
        self._socket = socket.create_connection((host, port), timeout=60)
        self._file = self._socket.makefile("rb", 1 << 20)
        self._end_mark = b""
        self.offset = 0
        """How much of the replication stream was read. INFO on the source shows the total as master_repl_offset."""
        self._ended = threading.Event()
        try:
            if password:
                self._ask("AUTH", *([username] if username else []), password)
            self._ask("REPLCONF", "capa", "eof", "capa", "psync2")
            kind, _, offset = self._ask("PSYNC", "?", "-1").split(" ")
            if kind != "FULLRESYNC":
                raise ReplicationError(f"the source answered {kind} instead of FULLRESYNC")
            self.offset = int(offset)
            self._begin()
        except BaseException:
            self.close()
            raise

    def _ask(self, *words: str) -> str:
        self._send(*words)
        answer = self._line()
        if not answer.startswith(b"+"):
            raise ReplicationError(f"the source refuses {words[0]}: {answer[1:].decode(errors='replace')}")
        return answer[1:].decode()

    def _send(self, *words: str) -> None:
        self._socket.sendall(encode_command([word.encode() for word in words]))

    def _line(self) -> bytes:
        """Read a line. Empty lines tell that the source is still working."""
        while True:
            line = self._file.readline()
            if not line:
                raise ReplicationError("the source has closed the connection")
            if line.strip():
                return line.rstrip(b"\r\n")

    def _begin(self) -> None:
        """Read what comes before the RDB file: its size, or the mark that follows it."""
        begin = self._line()
        if begin.startswith(b"$EOF:"):
            self._end_mark = begin[5:]
        elif not begin.startswith(b"$"):
            raise ReplicationError(f"the source sends no data: {begin.decode(errors='replace')}")
        self.rdb = RdbReader(self._file)

    def commands(self) -> Iterator[tuple[list[bytes], int]]:
        """Yield the words and the encoded size of each command, for ever. Raises ReplicationError and OSError."""
        if self._end_mark and self._file.read(len(self._end_mark)) != self._end_mark:
            raise ReplicationError("the data of the source does not end as expected")
        threading.Thread(target=self._acknowledge, name="acknowledge", daemon=True).start()
        while True:
            line = self._file.readline()
            if not line.startswith(b"*"):
                if line in (b"\n", b"\r\n"):
                    self.offset += len(line)
                    continue
                raise ReplicationError("the source has closed the connection")
            words, size = [], len(line)
            for _ in range(int(line[1:])):
                head = self._file.readline()
                word = self._file.read(int(head[1:]) + 2)
                if len(word) < int(head[1:]) + 2:
                    raise ReplicationError("the source has closed the connection")
                words.append(word[:-2])
                size += len(head) + len(word)
            yield words, size
            self.offset += size

    def _acknowledge(self) -> None:
        """Tell the source what was received. Otherwise it would close the connection after a minute."""
        with suppress(OSError):
            while not self._ended.wait(_ACK_SECONDS):
                self._send("REPLCONF", "ACK", str(self.offset))

    def close(self) -> None:
        self._ended.set()
        self._socket.close()
        self._file.close()
