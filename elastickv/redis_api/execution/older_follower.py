"""The leader's end of a connection on which a follower of format 1 forwards the commands of one client.

The follower's end is `client.format_1`. ELASTICKV.SESSION creates this object.
"""

from __future__ import annotations

from dataclasses import dataclass

from elastickv.redis_api.execution.link import Link


@dataclass(frozen=True, slots=True)
class OlderFollower:
    link: Link
    client: bytes
    """The address of its client, for logs."""
    token: bytes
    """Lets the follower tell a real NOTLEADER from an error that a script has returned."""

    def refuse(self) -> None:
        """Execute no further command. The follower repeats all that have no reply at the next leader."""
        self.link.end_with(b"-NOTLEADER %b\r\n" % self.token)
