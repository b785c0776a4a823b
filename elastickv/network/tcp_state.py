"""What the kernel knows about the other end of a connection, even before the event loop has read the connection."""

from __future__ import annotations

import asyncio
import math
import socket
from struct import Struct
from typing import Final, NamedTuple

_TCP_INFO: Final = Struct("=B51xI")
"""`tcpi_state` and `tcpi_last_data_recv` in the `struct tcp_info` of Linux."""
_RETRANSMITS: Final = Struct("=2xB53xI")
"""`tcpi_retransmits` and `tcpi_last_ack_recv`."""
_ESTABLISHED: Final = 1


class PeerState(NamedTuple):
    has_closed: bool
    """Whether the other end has closed its direction of the connection, or has reset the connection."""
    silent_seconds: float
    """The time since data arrived; infinite if the kernel cannot tell."""


def peer_state(transport: asyncio.BaseTransport | None) -> PeerState:
    """`transport` is None if the connection is lost."""
    if transport is None or transport.is_closing():
        return PeerState(True, math.inf)
    connection = transport.get_extra_info("socket")
    if connection is None:
        return PeerState(False, math.inf)
    if connection.fileno() < 0:  # TLS reports a closed socket a little later
        return PeerState(True, math.inf)
    try:
        state, silent_ms = _TCP_INFO.unpack(connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, _TCP_INFO.size))
    except OSError:
        return PeerState(False, math.inf)
    return PeerState(state != _ESTABLISHED, silent_ms / 1000)


def is_unreachable(transport: asyncio.BaseTransport, seconds: float) -> bool:
    """Return whether this kernel retransmits, and the other machine has acknowledged nothing for so long. The kernel of
    a process that hangs still acknowledges."""
    connection = transport.get_extra_info("socket")
    if connection is None or connection.fileno() < 0:
        return False
    try:
        info = connection.getsockopt(socket.IPPROTO_TCP, socket.TCP_INFO, _RETRANSMITS.size)
    except OSError:
        return False
    retransmits, unacknowledged_ms = _RETRANSMITS.unpack(info)
    return bool(retransmits and unacknowledged_ms > 1000 * seconds)
