"""Input of a TLS connection that the event loop has not delivered."""

from __future__ import annotations

import asyncio
import os
import ssl
from contextlib import suppress
from typing import Final

from elastickv.network.buffers import RECEIVE_BYTES

_RECORD_BYTES: Final = 16 << 10


class ServerObject(ssl.SSLObject):
    incoming: ssl.MemoryBIO
    """The records that were read from the socket, and are not decrypted yet."""


class ServerContext(ssl.SSLContext):
    """Gives `TlsInput` access to the buffer between a socket and its decryption."""

    sslobject_class = ServerObject

    def wrap_bio(
        self,
        incoming: ssl.MemoryBIO,
        outgoing: ssl.MemoryBIO,
        server_side: bool = False,
        server_hostname: str | bytes | None = None,
        session: ssl.SSLSession | None = None,
    ) -> ssl.SSLObject:
        wrapped = super().wrap_bio(incoming, outgoing, server_side, server_hostname, session)
        assert isinstance(wrapped, ServerObject)
        wrapped.incoming = incoming
        return wrapped


class TlsInput:
    """What this class reads, the event loop never delivers. So the caller must put it before all later input."""

    def __init__(self, tls: ServerObject) -> None:
        self._tls = tls
        self.has_ended = False
        """Whether the client has sent close_notify, or a damaged record."""

    @staticmethod
    def of(transport: asyncio.BaseTransport) -> TlsInput | None:
        """Return None for a connection without TLS."""
        tls = transport.get_extra_info("ssl_object")
        return TlsInput(tls) if isinstance(tls, ServerObject) else None

    def decrypt(self) -> bytes:
        """Return the content of the records that were read from the socket. The event loop discards them when the
        connection ends while reading is paused, or directly after the handshake."""
        parts: list[bytes] = []
        try:
            while part := self._tls.read(_RECORD_BYTES):
                parts.append(part)
            self.has_ended = True
        except ssl.SSLError as error:
            self.has_ended = not isinstance(error, ssl.SSLWantReadError)
        return b"".join(parts)

    def read(self, transport: asyncio.BaseTransport) -> bytes:
        """Like `decrypt`, but with the records that wait in the socket, which must be open."""
        with suppress(OSError):  # nothing waits, or the event loop will notice the error too
            self._tls.incoming.write(os.read(transport.get_extra_info("socket").fileno(), 2 * RECEIVE_BYTES))
        return self.decrypt()
