"""The watchdog can name the command that runs, on each path of a command."""

from elastickv.process.activity import ACTIVITY, NO_REQUEST, label
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.socket_client import SocketClient
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.eventually import eventually


async def test_the_name_of_the_last_command_is_noted() -> None:
    async with RedisNode() as node:
        node.store.clock.step_ns = THRESHOLDS.slice_ns // 8
        client, other = await SocketClient.open(node.port), await SocketClient.open(node.port)
        for name, *values in (["GET", "secret"], ["EVAL", "return redis.call('get', 'secret')", "0"], ["MULTI"]):
            await client.call(name.lower(), *values)
            assert ACTIVITY.label == label(name)
        client.send("DISCARD")
        await client.expect("+OK")
        client.send("GET a", "STRLEN a")
        await client.expect_only(b"$-1\r\n:0\r\n")
        assert ACTIVITY.label == label("STRLEN")
        other.send("EVAL_RO repeat(type)(1)until(false) 0")
        await eventually(lambda: node.server.state.jobs.writer)
        ACTIVITY.note(NO_REQUEST)
        await eventually(lambda: ACTIVITY.label == label("EVAL_RO"))  # when its job continues
        client.abort()
        other.abort()
