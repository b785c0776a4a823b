"""The transport of a connection that goes on after its client has gone."""

from __future__ import annotations

import asyncio


class NoClient(asyncio.Transport):
    """Behaves like a client that has closed its sending side, and reads every reply at once."""

    def __init__(self, protocol: asyncio.BaseProtocol) -> None:
        super().__init__()
        self._protocol: asyncio.BaseProtocol | None = protocol

    def close(self) -> None:
        protocol, self._protocol = self._protocol, None
        if protocol is not None:
            asyncio.get_running_loop().call_soon(protocol.connection_lost, None)

    def abort(self) -> None:
        self.close()

    def write_eof(self) -> None:
        self.close()

    def can_write_eof(self) -> bool:
        return True

    def is_closing(self) -> bool:
        return self._protocol is None

    def get_write_buffer_size(self) -> int:
        return 0

    def write(self, data: bytes | bytearray | memoryview) -> None:
        """Discard the data."""

    def pause_reading(self) -> None:
        """Do nothing, because no input comes any more."""

    def resume_reading(self) -> None:
        """Do nothing, because no input comes any more."""
