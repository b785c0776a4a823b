"""What commands can do with the connection of their client. `client.connection` implements it."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Protocol

from elastickv.process.budget import Holder


@dataclass(frozen=True, slots=True)
class ConnectionStats:
    """Statistics of a connection for CLIENT LIST."""

    input_bytes: int
    output_bytes: int
    output_parts: int
    age_seconds: int
    idle_seconds: int
    descriptor: int
    last_command: list[bytes]
    """The first two words of the last command, at most."""


class Link(Holder, Protocol):
    """The client's connection, as commands see it."""

    def close_after_replies(self) -> None:
        """Execute nothing more, and close the connection after all replies so far have been sent."""
        ...

    def abort(self) -> None:
        """Close at once."""
        ...

    def push_out(self, data: bytes) -> None:
        """Send a push between replies. All pushes of one turn of the event loop are written together."""
        ...

    def push_unheld(self, data: bytes) -> None:
        """Like `push_out`, but it does not wait for the confirmation of a subscription."""
        ...

    def write_last(self, data: bytes) -> None:
        """Send a part of the last reply of this connection. No push is sent from now on."""
        ...

    def wake(self) -> None:
        """Soon continue with the client's commands, because something that they waited for has changed."""
        ...

    @property
    def is_paused(self) -> bool:
        """Whether commands of this client wait because of CLIENT PAUSE."""
        ...

    @property
    def waits_at_leader(self) -> bool:
        """Whether a blocking command of this client was forwarded and waits at the leader."""
        ...

    def unblock_at_leader(self, how: bytes) -> None:
        """End a command that `waits_at_leader`; `how` is TIMEOUT or ERROR, as in CLIENT UNBLOCK."""
        ...

    def authentication_changed(self) -> None:
        """Adapt the limits on input to `Session.authenticated`."""
        ...

    def check_output(self) -> None:
        """Close the connection if its unread replies exceed the limits."""
        ...

    @property
    def reply_limit(self) -> int:
        """The hard limit of client-output-buffer-limit for this client; 0 if there is none."""
        ...

    def cut_off(self) -> None:
        """Close the connection, because its output exceeds the limit."""
        ...

    def stats(self) -> ConnectionStats: ...
