"""The relay: a follower has the leader execute the requests of its clients, each exactly once.

One stream carries the requests of all clients and APIs. The entry that logs the writes of a request also has its reply,
the *receipt*. When the stream is lost, the follower waits until it has applied every entry that can have a receipt from
that stream. Then the follower answers the requests that have a receipt, and sends the others again.

`client` is the follower's side, `server` the leader's. The APIs decide what the requests and replies mean.

Decision: docs/decisions/0030-forwarding.md#the-relay
"""

from __future__ import annotations

from elastickv.clock import Clock
from elastickv.kv.ports import Store
from elastickv.relay.client import Dial, RelayClient
from elastickv.relay.server import RelayServer


class Relay:
    """Both sides of the relay on one node."""

    def __init__(self, store: Store, clock: Clock, dial: Dial, origin: bytes, request_timeout: float) -> None:
        """`origin` is a name that no other process uses."""
        self.client = RelayClient(store, dial, origin, request_timeout)
        self.server = RelayServer(store, clock)
