"""Downloads an RDB file of one moment from a node, as `redis-cli --rdb` does."""

from __future__ import annotations

import time
from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from typing import Any, BinaryIO, Final

import redis

from elastickv.tools.frame import to_stderr
from elastickv.tools.migration.errors import TransferError

CATCH_UP_SECONDS = 60.0
_MARK_BYTES: Final = 40
_CHUNK_BYTES: Final = 1 << 18


@contextmanager
def download(cluster: redis.Redis, dialect: str) -> Iterator[Iterator[bytes] | None]:
    """Provide the file in chunks. None, after a warning, if the user may not download it."""
    with ExitStack() as stack:
        connection: Any = cluster.connection_pool.get_connection()
        stack.callback(connection.disconnect)
        try:
            chosen = () if dialect == "auto" else ("rdb-dialect", dialect)
            connection.send_command("REPLCONF", "capa", "eof", "rdb-only", 1, *chosen)
            connection.read_response()
            stream = stack.enter_context(connection._sock.makefile("rb"))  # redis-py cannot read this reply
            chunks: Iterator[bytes] | None = _chunks(stream, _begin(connection, stream))
        except redis.exceptions.NoPermissionError:
            to_stderr(
                "elastickv: warning: the user lacks the rule +sync or +replconf, so keys that change meanwhile have "
                "their old or their new value"
            )
            chunks = None
        yield chunks


def _begin(connection: Any, stream: BinaryIO) -> bytes:
    """Return the mark that follows the file."""
    deadline = time.monotonic() + CATCH_UP_SECONDS
    while True:
        connection.send_command("SYNC")
        line = stream.readline().strip()
        if line.startswith(b"$EOF:"):
            return line[5:]
        if line.startswith(b"-NOPERM"):
            raise redis.exceptions.NoPermissionError
        # The leader has just answered through this node, which is probably catching up.
        if not line.startswith(b"-CLUSTERDOWN") or time.monotonic() > deadline:
            raise TransferError(f"the node sends no file: {line[1:].decode('latin-1') or 'the connection has ended'}")
        time.sleep(0.5)


def _chunks(stream: BinaryIO, mark: bytes) -> Iterator[bytes]:
    held = b""
    while data := stream.read(_CHUNK_BYTES):
        held += data
        yield held[:-_MARK_BYTES]
        held = held[-_MARK_BYTES:]
    if held != mark:
        raise TransferError("the node has ended the download before the end of the file; its log says why")
