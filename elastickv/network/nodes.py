"""How the parts of a node reach other nodes. `transport` implements this.

Two members keep their *links* open at all times, and watch them. A *channel* is a stream of bytes in both directions
inside of a link, so opening one needs neither DNS nor a new connection. It ends with its link.

Decision: docs/decisions/0013-peer-transport.md
"""

from __future__ import annotations

import asyncio
from collections.abc import Callable, Collection
from dataclasses import dataclass
from enum import StrEnum
from typing import Protocol


class Cause(StrEnum):
    """Why one node does not reach another. The values are labels of a metric."""

    REFUSED = "refused"
    NO_ANSWER = "no_answer"
    DNS = "dns"
    CERTIFICATE = "certificate"
    LARGE_PACKETS = "large_packets"


@dataclass(frozen=True, slots=True)
class LinkFault:
    source: str
    target: str
    cause: Cause
    detail: str

    def __str__(self) -> str:
        return f"{self.source} cannot reach {self.target}: {self.detail}"


class MonitoredLink(Protocol):
    """The link of a channel: `get_extra_info("link")` of its transport."""

    @property
    def late(self) -> bool:
        """Whether two pings are missing. Requests that cannot be undone should not be sent then."""

    @property
    def silent(self) -> bool:
        """One of the two ends has received nothing for nearly an election timeout. The link may still recover."""

    @property
    def hangs(self) -> bool:
        """Whether two pings are missing although the other machine can be reached: its process hangs or is paused."""

    @property
    def silent_seconds(self) -> float:
        """How long the link has been silent, not counting pauses of this process."""


class Network(Protocol):
    def listen(self, service: str, accept: Callable[[str], asyncio.Protocol]) -> None:
        """`accept` gets the ID of a member that opens a channel to this service. The member is authenticated."""

    def open(self, node_id: str, service: str, protocol: asyncio.Protocol) -> None:
        """Open a channel, and call `connection_made` at once. Raises ConnectionError when no link works.

        The protocol is paused while written bytes wait for the network. It cannot pause reading. If the member does
        not listen, the channel ends."""

    def hears(self, node_id: str) -> bool:
        """Whether a link for channels works."""

    def faults(self) -> list[LinkFault]:
        """What is wrong between this node and the members. One direction can fail while `hears` is true."""

    def missed_members(self, leader: str, learners: Collection[str] = ()) -> list[str]:
        """Return the followers that this follower does not reach, although the leader does. Of two such followers, only
        the one that reaches fewer members gets the other as a result, so that the clients have nodes to go to. A voter
        never gets a learner."""

    def watch(self, changed: Callable[[], None]) -> None:
        """Call `changed` soon after a link has opened, ended, fallen silent or recovered."""
