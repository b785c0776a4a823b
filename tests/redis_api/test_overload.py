"""Writes of clients wait while too many bytes are not committed, and reads do not."""

from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.resp import OK
from tests.kit.clusters.redis_node import RedisNode


def set_overloaded(node: RedisNode, overloaded: bool) -> None:
    """What the executor does."""
    node.store.view.overloaded = overloaded
    node.server.on_overload()


async def test_writes_wait_and_reads_do_not(node: RedisNode) -> None:
    writer, reader = DirectClient(node), DirectClient(node)
    set_overloaded(node, True)
    assert writer.ask("SET", "a", "1") == b""
    assert writer.ask("GET", "a") == b"", "replies keep their order"
    assert reader.ask("GET", "a") == b"$-1\r\n"
    assert (writer.wire.reading, reader.wire.reading) == (False, True), "further commands must not use up the memory"
    set_overloaded(node, False)
    assert await writer.later() == OK + b"$1\r\n1\r\n"
    assert writer.wire.reading
    assert reader.ask("SET", "a", "2") == OK


async def test_the_client_that_has_waited_longest_writes_first(node: RedisNode) -> None:
    first, second = DirectClient(node), DirectClient(node)
    node.store.hooks.before_proposal.append(lambda: set_overloaded(node, True))  # each write reaches the limit
    set_overloaded(node, True)
    assert first.ask("APPEND", "k", "1") == b""
    assert second.ask("APPEND", "k", "x") == b""
    set_overloaded(node, False)
    assert await first.later() == b":1\r\n"
    assert first.ask("APPEND", "k", "2") == b""
    set_overloaded(node, False)
    assert await second.later() == b":2\r\n"
    set_overloaded(node, False)
    assert await first.later() == b":3\r\n"
    assert second.ask("GET", "k") == b"$3\r\n1x2\r\n"
