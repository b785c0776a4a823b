"""MONITOR shows the commands of this node's clients, and hides passwords."""

import re

from elastickv.redis_api.execution.monitor import KeySample, quoted
from tests.kit.clients.socket_client import SocketClient, connected
from tests.kit.clusters.redis_cluster import RedisCluster
from tests.kit.clusters.redis_node import RedisNode


async def seen(client: SocketClient, last: bytes) -> list[bytes]:
    """Return the commands that are shown, up to one with this end."""
    found = []
    while True:
        line = (await client.reader.readline()).rstrip()
        match = re.fullmatch(rb"\+\d+\.\d{6} \[(\d+) 127\.0\.0\.1:\d+\] (.*)", line)
        assert match is not None, line
        found.append(match[1] + b" " + match[2])
        if line.endswith(last):
            return found


def test_quoting() -> None:
    assert quoted(b'a"b\\\n\r\t\a\b\0\xff ') == b'"a\\"b\\\\\\n\\r\\t\\a\\b\\x00\\xff "'


async def test_commands_are_shown_and_passwords_are_not(node: RedisNode) -> None:
    async with connected(node.port) as monitor, connected(node.port) as client, connected(node.port) as other:
        await monitor.ask("MONITOR", "+OK")
        client.send("SET a 1", "GET a", "SELECT 3", "AUTH secret", "AUTH default secret", "CONFIG GET x", "NOPE", "GET")
        client.send("HELLO 3 AUTH default secret SETNAME me", "MULTI", "SET b 2", "EXEC", "ECHO end")
        assert await seen(monitor, b'"end"') == [
            b'0 "SET" "a" "1"',
            b'0 "GET" "a"',
            b'3 "SELECT" "3"',
            b'3 "AUTH" "(redacted)"',
            b'3 "AUTH" "(redacted)" "(redacted)"',
            b'3 "HELLO" "3" "AUTH" "(redacted)" "(redacted)" "SETNAME" "me"',
            b'3 "MULTI"',
            b'3 "SET" "b" "2"',
            b'3 "EXEC"',
            b'3 "ECHO" "end"',
        ]
        monitor.send("RESET")
        assert await monitor.reader.readuntil(b"+RESET\r\n") == b"+RESET\r\n"
        await other.ask("ECHO x", "$1 x")
        assert await monitor.silent()


async def test_a_sample_of_keys_ends_by_itself(client) -> None:
    sample = KeySample()
    sample.take(client.state.monitors, 2)
    for key in "abc":
        client.ask("GET", key)
    assert (list(sample.keys), client.state.monitors) == ([(0, b"a"), (0, b"b")], {})


async def test_scripts_are_shown_before_what_they_call(node: RedisNode) -> None:
    async with connected(node.port) as monitor, connected(node.port) as client:
        await monitor.ask("MONITOR", "+OK")
        client.send("SELECT 4", 'EVAL redis.call("set","x",1) 0', "EVALSHA no 0", "FCALL no 0")
        client.send("MIGRATE h 1 key 9 50 AUTH2 user secret", "MIGRATE h 1 key 9 50 COPY AUTH secret", "PING end")
        shown: list[bytes] = []
        while not shown or b"end" not in shown[-1]:
            line = (await monitor.reader.readline()).rstrip()
            shown.append(re.sub(rb"\+[\d.]+ \[(\d) ([a-z]*)[\d.:]*\]", rb"\1\2", line))
        assert shown[1:-1] == [
            b'4 "EVAL" "redis.call(\\"set\\",\\"x\\",1)" "0"',
            b'4lua "set" "x" "1"',
            b'4 "EVALSHA" "no" "0"',
            b'4 "FCALL" "no" "0"',
            b'4 "MIGRATE" "h" "1" "key" "9" "50" "AUTH2" "(redacted)" "(redacted)"',
            b'4 "MIGRATE" "h" "1" "key" "9" "50" "COPY" "AUTH" "(redacted)"',
        ]


async def test_clients_are_shown_by_their_own_node(cluster: RedisCluster) -> None:
    async with cluster.client("n1") as at_leader, cluster.client("n2") as at_follower, cluster.client("n2") as client:
        await at_leader.ask("MONITOR", "+OK")
        await at_follower.ask("MONITOR", "+OK")
        client.send("SET a 1", "MULTI", "SET a 2", "EXEC", "ECHO end")
        assert await seen(at_follower, b'"end"') == [
            b'0 "SET" "a" "1"',
            b'0 "MULTI"',
            b'0 "SET" "a" "2"',
            b'0 "ECHO" "end"',
        ]
        assert await at_leader.silent()
