"""Chooses how the commands of a follower's clients get to the leader."""

from __future__ import annotations

from elastickv.redis_api.client.format_1.forwarder import Format1Forwarder
from elastickv.redis_api.client.forwarding.forwarder import Forwarder
from elastickv.redis_api.client.forwarding.relay import RelayForwarder
from elastickv.relay.client import RelayClient


def forwarder_class(relay: RelayClient) -> type[Forwarder]:
    """Return the forwarder class to use. It changes once, when a cluster of format 1 is finalized."""
    return RelayForwarder if relay.usable else Format1Forwarder
