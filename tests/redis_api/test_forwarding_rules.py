"""A follower knows how long a command may wait at the leader."""

from math import inf

import pytest

from elastickv.redis_api.client.forwarding.rules import ForwardingRules
from tests.kit.clients.direct_client import DirectClient


@pytest.mark.parametrize(
    ("command", "seconds"),
    [
        (b"XREADGROUP GROUP block me BLOCK 2000 STREAMS s >", 2),
        (b"XREADGROUP GROUP g block NOACK block 0 STREAMS s >", inf),
        (b"XREADGROUP GROUP block 7000 STREAMS s >", 0),
        (b"XREADGROUP COUNT 1 GROUP streams me CLAIM 5 BLOCK 2000 STREAMS s >", 2),
        (b"XREAD BLOCK 1000 BLOCK 2000 STREAMS s $", 2),
        (b"XREAD STREAMS block 7000", 0),
        (b"BLPOP block 1.5", 1.5),
        (b"BLMPOP 3 1 k LEFT", 3),
        (b"WAITAOF 0 1 500", 0.5),
    ],
)
def test_names_are_not_taken_for_options(command, seconds):
    client = DirectClient.alone()
    rules = ForwardingRules(client.router, client.connection.session)
    assert rules.waiting_seconds(command.split()) == seconds
    assert rules.may_wait(command.split()) == bool(seconds)
