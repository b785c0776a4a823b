"""Limits and timeouts of the transport.

Nodes watch their links themselves (`link`). The kernel is the last resort (TCP keepalive and TCP_USER_TIMEOUT): it ends
the connections with a machine that stays silent, or whose process does not read.
"""

from __future__ import annotations

from dataclasses import dataclass

from elastickv.network.tls import Tls


@dataclass(frozen=True, slots=True)
class TransportSettings:
    max_queued_messages: int = 4096
    """Limit for each of the two queues of a peer. Messages that do not fit are dropped; the core sends them again."""
    max_queued_bytes: int = 128 << 20
    """The limit for each queue in bytes. An empty queue accepts a message of any size. The limit must be higher than
    the core's `max_inflight_bytes`, so that everything that the core sends fits."""
    max_packet_bytes: int = 4 << 20
    """Queued messages are sent together in packets of at most this size. A single larger message is sent alone."""
    silence_seconds: float = 1.0
    """The election timeout, or a shorter request timeout. A link that is silent for so long is dialled again."""
    connect_seconds: float = 2.0
    """Timeout for each step of opening a connection."""
    backoff_min_seconds: float = 0.05
    backoff_max_seconds: float = 1.0
    """The pauses between connection attempts double from the minimum to the maximum. Each is shortened by a random part
    of up to half."""
    keepalive_seconds: float = 2.0
    """After this time without data, the kernel begins to check an idle connection. It uses whole seconds."""
    keepalive_timeout_seconds: float = 4.0
    """A connection is closed when the other machine has not answered for this time and `keepalive_seconds`."""
    snapshot_chunk_bytes: int = 1 << 20
    snapshot_idle_seconds: float = 60.0
    """Timeout for each step of a transfer: a chunk, checking the existing files, or the last sync."""
    snapshot_attempts: int = 5
    """A transfer fails after this many consecutive attempts without progress."""
    snapshot_patience_seconds: float = 600.0
    """For how long a transfer waits for a receiver that has a part of it and does not answer, as during a reboot."""
    snapshot_reserve_bytes: int = 64 << 20
    """A snapshot is refused when less disk space than this would remain free."""
    tls: Tls | None = None

    def check(self) -> None:
        """Raise ValueError on settings that cannot work."""
        if min(self.max_queued_messages, self.max_queued_bytes, self.max_packet_bytes, self.snapshot_attempts) < 1:
            raise ValueError("the limits of the transport must be at least 1")
        if not 1 <= self.snapshot_chunk_bytes <= 2 << 20:
            raise ValueError("snapshot_chunk_bytes must be between 1 and 2 MiB")
        if not 0 < self.backoff_min_seconds <= self.backoff_max_seconds:
            raise ValueError("backoff_min_seconds must be positive and not above backoff_max_seconds")
        if min(self.connect_seconds, self.keepalive_seconds, self.keepalive_timeout_seconds) <= 0:
            raise ValueError("the timeouts of the transport must be positive")
        if self.snapshot_idle_seconds <= 0 or self.snapshot_reserve_bytes < 0:
            raise ValueError("snapshot_idle_seconds must be positive and snapshot_reserve_bytes not negative")
