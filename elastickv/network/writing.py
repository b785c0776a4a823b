"""Writes to a connection without ever leaving a gap in its stream."""

from __future__ import annotations

import asyncio
import logging

log = logging.getLogger(__name__)


def write_or_abort(transport: asyncio.Transport, data: bytes) -> None:
    """If a write fails, for example for lack of memory, the other side would take the next bytes for the lost ones: a
    reply for that to an earlier request, or a body for a header. So the connection ends, as after an error of its
    socket."""
    try:
        transport.write(data)
    except Exception:
        abort_after_failed_write(transport)


def abort_after_failed_write(transport: asyncio.Transport) -> None:
    log.exception("a write has failed, so the connection with %s is closed", transport.get_extra_info("peername"))
    transport.abort()
