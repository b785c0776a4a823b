"""Equal pops of a pipeline run together, with the same result as one by one."""

from random import Random

import pytest

from elastickv.redis_api.table.registry import COMMANDS
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.resp import decode
from tests.kit.clusters.redis_node import RedisNode

pytestmark = pytest.mark.usefixtures("endless_turns")

POPS = {"list": ["LPOP list", "RPOP list"], "zset": ["ZPOPMIN zset", "ZPOPMAX zset"], "set": ["SPOP set"]}
SIZES = {"list": "LLEN list", "zset": "ZCARD zset", "set": "SCARD set"}


def added(kind: str, number: int) -> str:
    match kind:
        case "list":
            return f"RPUSH list {number} {number * 7} {'x' * (number % 50 + 1)}"
        case "zset":
            return f"ZADD zset {number % 13} m{number} {number % 7}.5 k{number}"
        case _:
            return f"SADD set m{number} k{number}"


def burst_of(rng: Random, kind: str, number: int) -> list[str]:
    burst = [added(kind, number + more) for more in range(rng.randrange(12) if rng.random() < 0.7 else 0)]
    for _ in range(rng.randrange(4)):
        burst += [rng.choice(POPS[kind])] * rng.choice((1, 2, 3, 16, 30))
    if rng.random() < 0.3:
        burst += [f"{rng.choice(['LPOP', 'ZPOPMIN', 'SPOP'])} {rng.choice(['list', 'zset', 'none'])}"] * 3
    if rng.random() < 0.2:
        burst.append(f"PEXPIRE {kind} 100000")
    return [*burst, SIZES[kind]]


@pytest.mark.parametrize("kind", ["list", "zset"])
@pytest.mark.parametrize("protocol", [2, 3])
@pytest.mark.parametrize("seed", range(4))
async def test_a_pipeline_has_the_replies_of_its_commands(seed: int, kind: str, protocol: int) -> None:
    rng = Random(seed)
    nodes = [RedisNode(), RedisNode()]
    together, apart = map(DirectClient, nodes)
    for node, client in zip(nodes, (together, apart), strict=True):
        node.databases.limits.inline_bytes = 120 if seed % 2 else 8192
        client.send(f"HELLO {protocol}")
    for number in range(0, 1200, 20):
        burst = burst_of(rng, kind, number)
        assert together.send(*burst) == b"".join(map(apart.send, burst)), burst
    assert together.send(f"DUMP {kind}") == apart.send(f"DUMP {kind}")
    calls = [{name: one.calls for name, one in node.server.router.stats.items()} for node in nodes]
    assert calls[0] == calls[1]


@pytest.mark.parametrize("inline_bytes", [40, 8192])
async def test_each_member_is_popped_once(inline_bytes: int) -> None:
    rng = Random(inline_bytes)
    node = RedisNode()
    client = DirectClient(node)
    node.databases.limits.inline_bytes = inline_bytes
    there: set[bytes] = set()
    for number in range(0, 1000, 20):
        names = [b"m%d" % (number + more) for more in range(rng.randrange(1, 20))]
        client.send(b"SADD set " + b" ".join(names))
        there.update(names)
        replies = client.send(*[b"SPOP set"] * rng.choice((2, 9, 40)))
        popped = [one for one in replies.split(b"\r\n") if one.startswith(b"m")]
        assert len(set(popped)) == len(popped) == min(len(there), replies.count(b"$"))
        assert there >= set(popped)
        there.difference_update(popped)
        assert decode(client.send("SCARD set")) == len(there)


async def test_each_command_has_its_notification() -> None:
    node = RedisNode()
    client = DirectClient(node)
    client.send("RPUSH list a b c")
    heard: list[bytes] = []
    node.databases.listener = lambda database, kind, event, key: heard.append(event)
    assert client.send(*["LPOP list"] * 4) == b"$1\r\na\r\n$1\r\nb\r\n$1\r\nc\r\n$-1\r\n"
    assert heard.count(b"lpop") == 3


async def test_an_exception_is_answered_for_each_command(monkeypatch: pytest.MonkeyPatch) -> None:
    node = RedisNode()
    client = DirectClient(node)

    def fails(call: object, times: int) -> None:
        raise RuntimeError

    assert COMMANDS["lpop"].run_repeated is not None
    monkeypatch.setattr(node.server.router.find([b"LPOP"]), "run_repeated", fails)
    assert client.send(*["LPOP list"] * 3).count(b"-ERR internal error") == 3
    assert client.send("PING") == b"+PONG\r\n"


async def test_the_slow_log_has_each_command_with_its_share() -> None:
    node = RedisNode()
    client = DirectClient(node)
    client.send("CONFIG SET slowlog-log-slower-than 0", "RPUSH list a b c", "SLOWLOG RESET")
    client.send(*["LPOP list"] * 3)
    assert client.send("SLOWLOG GET").count(b"LPOP") == 3
