"""A follower's reads, when something happens while they wait for the leader's answer."""

from collections import deque
from unittest.mock import Mock

import pytest

from elastickv.redis_api.client.local_reads import ClientReads
from elastickv.redis_api.client.pending import Answered
from elastickv.redis_api.commands import COMMANDS
from elastickv.redis_api.execution.dispatch import Router
from tests.kit.clients.direct_client import DirectClient
from tests.kit.compiled import IS_COMPILED
from tests.kit.event_loop import until_idle


@pytest.mark.skipif(IS_COMPILED, reason="compiled code does not accept mocks")
def test_a_marker_before_waiting_reads_lets_them_be_forwarded():
    """A change of the leader puts commands that must be repeated, and their markers, at the head of the backlog."""
    hub = Mock(router=Router(COMMANDS))
    hub.router.find([b"GET", b"k"])
    owner = Mock(backlog=deque([[b"GET", b"k"]]), session=Mock(tracking=None, no_touch=False))
    reads = ClientReads(hub, owner, Mock(run=lambda commands, arrived_at: 0), Mock())
    assert reads.begin()
    owner.backlog.appendleft(Answered(b""))
    (answer,) = hub.follower_reads.join.call_args.args
    answer(True)
    assert (reads.must_forward, len(owner.backlog)) == (True, 2)
    owner.wake.assert_called_once()


@pytest.fixture
def questions(node):
    """Makes the node a follower, and collects the functions that take the leader's answers."""
    asked = []
    node.store.serving, node.store.read_locally = False, asked.append
    return asked


async def test_reads_are_answered_once_if_the_node_becomes_the_leader(node, client, questions):
    client.send("GET a")
    node.store.serving = True
    assert client.send("SET a 1") == b"$-1\r\n+OK\r\n"
    questions.pop()(True)
    await until_idle()
    assert client.send("GET a") == b"$1\r\n1\r\n"


async def test_a_client_whose_reads_fail_does_not_affect_others(node, client, questions):
    first, other = DirectClient(node), DirectClient(node)
    for one in (first, client, other):
        one.send("GET a")
    questions.pop()(True)  # the other two share the next question
    client.state.on_executed = Mock(side_effect=[RuntimeError("planted"), None])
    questions.pop()(True)
    assert (await other.later(), client.wire.closed) == (b"$-1\r\n", True)
