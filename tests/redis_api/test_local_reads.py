"""A follower's reads, when the backlog changes while they wait for the leader's answer."""

import os
from collections import deque
from unittest.mock import Mock

import pytest

from elastickv.redis_api.client.local_reads import ClientReads
from elastickv.redis_api.client.pending import Answered
from elastickv.redis_api.commands import COMMANDS
from elastickv.redis_api.execution.dispatch import Router


@pytest.mark.skipif(os.environ.get("USE_MYPYC") == "1", reason="compiled code does not accept mocks")
def test_a_marker_before_waiting_reads_lets_them_be_forwarded():
    """A change of the leader puts commands that must be repeated, and their markers, at the head of the backlog."""
    hub = Mock(router=Router(COMMANDS))
    hub.router.find([b"GET", b"k"])
    owner = Mock(backlog=deque([[b"GET", b"k"]]), session=Mock(tracking=None, no_touch=False))
    reads = ClientReads(hub, owner, Mock(run=lambda commands, arrived_at: 0))
    assert reads.begin()
    owner.backlog.appendleft(Answered(b""))
    (answer,) = hub.follower_reads.join.call_args.args
    answer(True)
    assert (reads.must_forward, len(owner.backlog)) == (True, 2)
    owner.wake.assert_called_once()
