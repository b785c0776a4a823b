"""Writes to a connection without ever leaving a gap in its stream."""

from __future__ import annotations

import asyncio
import logging

log = logging.getLogger(__name__)


def write_or_abort(transport: asyncio.Transport, data: bytes) -> None:
    """Write the data, and abort the connection if that fails, for example for lack of memory. Otherwise the peer would
    mistake the next bytes for the lost bytes: it would match a reply to an earlier request, or read a body as a
    header."""
    try:
        transport.write(data)
    except Exception:
        abort_after_failed_write(transport)


def abort_after_failed_write(transport: asyncio.Transport) -> None:
    log.exception("a write has failed, so the connection with %s is closed", transport.get_extra_info("peername"))
    transport.abort()
