"""Addresses and options of client sockets."""

from __future__ import annotations

import socket
from typing import Any, Final

MAX_KEEPALIVE_SECONDS: Final = 32767
"""Linux refuses a longer keepalive time."""
BLOCKED_IDLE_SECONDS: Final = 2
MAX_BLOCKED_SILENCE_SECONDS: Final = 8
"""A blocked client is disconnected when its machine has not answered for this time. The last probe leaves a second
earlier, and an outage may begin just before the first probe, so the client survives an outage of less than 5 s."""


def address_of(name: Any) -> bytes:
    if isinstance(name, tuple) and len(name) >= 2:
        host, port = name[0], name[1]
        return f"[{host}]:{port}".encode() if ":" in host else f"{host}:{port}".encode()
    return b"?:0"


def set_socket_options(raw_socket: Any, keepalive_seconds: int) -> None:
    raw_socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
    if keepalive_seconds:
        raw_socket.setsockopt(socket.SOL_SOCKET, socket.SO_KEEPALIVE, 1)
        raw_socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPCNT, 3)
        _probe_after(raw_socket, keepalive_seconds)


def set_blocked(raw_socket: Any, keepalive_seconds: int, blocked: bool) -> None:
    """Let the kernel find out soon that the machine of a blocked client is gone, or return to the usual keepalive."""
    # The user timeout replaces the number of probes. It also covers an unacknowledged reply, which suspends the probes.
    timeout_ms = MAX_BLOCKED_SILENCE_SECONDS * 1000 if blocked else 0
    raw_socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_USER_TIMEOUT, timeout_ms)
    _probe_after(raw_socket, BLOCKED_IDLE_SECONDS if blocked else keepalive_seconds)


def _probe_after(raw_socket: Any, seconds: int) -> None:
    """As Redis' anetKeepAlive: the first probe after this idle time, and the others a third of it apart."""
    seconds = min(seconds, MAX_KEEPALIVE_SECONDS)
    raw_socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPINTVL, max(1, seconds // 3))
    raw_socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_KEEPIDLE, seconds)
