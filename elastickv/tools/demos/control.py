"""Carries a request of `elastickv demo restart` to the running demo, whose child the new process must be.

The request is a line with the ID of a node. The reply is a line of JSON, with the result or an error.
"""

from __future__ import annotations

import json
import os
import select
import socket
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Final

from elastickv.config import UsageError
from elastickv.tools.frame import Failure, error_text

_SOCKET: Final = "socket"
_REQUEST_SECONDS: Final = 5.0


@contextmanager
def _address_in(directory: Path) -> Iterator[str]:
    """Provide the socket's address through a descriptor of the directory, because it may have only 107 bytes."""
    descriptor = os.open(directory, os.O_PATH | os.O_DIRECTORY)
    try:
        yield f"/proc/self/fd/{descriptor}/{_SOCKET}"
    finally:
        os.close(descriptor)


@contextmanager
def listening(directory: Path) -> Iterator[socket.socket]:
    """Open the socket of a demo, which must have locked the directory."""
    file = directory / _SOCKET
    file.unlink(missing_ok=True)  # from a demo that was killed
    with socket.socket(socket.AF_UNIX) as listener:
        with _address_in(directory) as address:
            listener.bind(address)
        listener.listen()
        try:
            yield listener
        finally:
            file.unlink(missing_ok=True)


def answer_request(listener: socket.socket, seconds: float, restart: Callable[[str], str]) -> None:
    """Wait this long for a request, and answer it with the result of `restart`."""
    if not select.select([listener], [], [], seconds)[0]:
        return
    # The demo continues if the client has gone.
    with suppress(OSError), listener.accept()[0] as connection, connection.makefile("rb") as request:
        connection.settimeout(_REQUEST_SECONDS)
        node_id = request.readline().decode(errors="replace").strip()
        try:
            reply = {"result": restart(node_id)}
        except UsageError as error:
            reply = {"usage_error": str(error)}
        except (Failure, OSError) as error:
            reply = {"failure": error_text(error)}
        connection.sendall(json.dumps(reply).encode() + b"\n")


def request_restart(directory: Path, node_id: str) -> str:
    """Return the demo's text about the new process. Raises Failure and UsageError."""
    with socket.socket(socket.AF_UNIX) as connection, connection.makefile("rb") as replies:
        try:
            with _address_in(directory) as address:
                connection.connect(address)
        except (FileNotFoundError, NotADirectoryError, ConnectionRefusedError):
            raise Failure(f'no demo runs in "{directory}"') from None
        except OSError as error:
            raise Failure(f'the demo in "{directory}" cannot be reached: {error.strerror}') from None
        line = b""
        with suppress(ConnectionError):
            connection.sendall(f"{node_id}\n".encode())
            line = replies.readline()
    reply: dict[str, str] = json.loads(line) if line else {"failure": f"the demo has ended before {node_id} started"}
    if "usage_error" in reply:
        raise UsageError(reply["usage_error"])
    if "failure" in reply:
        raise Failure(reply["failure"])
    return reply["result"]
