"""Blocked clients get the same replies at the same time as clients of a real redis-server."""

import asyncio
from collections.abc import AsyncIterator
from random import Random

import pytest

from elastickv.redis_api.codecs.resp import encode_command
from elastickv.thresholds import THRESHOLDS
from tests.conformance.least_thresholds import NODES, least_cluster
from tests.conformance.words import Words
from tests.kit.clients.socket_client import SocketClient
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.event_loop import until_idle
from tests.kit.references.redis_server import running_redis_server
from tests.kit.soak import in_soak

CLIENTS = 5
KEYS = (b"a", b"b", b"c")
"""These keys only have lists, and only one of them changes at a time."""
MOVED = b"d"
"""The key to which blocked clients move elements."""
MIXED = (b"m", b"n")
"""These keys can have any type. No client waits for both."""
FREE = CLIENTS - 1
"""The client that never blocks, and unblocks the others."""


class Stage:
    """Some clients of one server, and another one that finds out when all earlier commands were executed."""

    def __init__(self, port: int) -> None:
        self._port = port
        self._clients: list[SocketClient] = []

    async def open(self) -> None:
        self._clients = [await SocketClient.open(self._port) for _ in range(CLIENTS + 1)]

    def close(self) -> None:
        for client in self._clients:
            client.writer.close()

    async def send(self, client: int, words: Words) -> list[bytes]:
        """Send a command with one client, and return what each client receives afterwards."""
        self._clients[client].writer.write(encode_command(words))
        # The server may read a later command of another client first if this one has not arrived yet.
        await asyncio.sleep(0.002)
        for _ in range(2):
            assert await self._clients[CLIENTS].call("PING") == b"PONG"
        await asyncio.sleep(0.002)
        await until_idle()
        return [self._take(one.reader) for one in self._clients[:CLIENTS]]

    def _take(self, reader: asyncio.StreamReader) -> bytes:
        buffer = reader._buffer  # the data that has arrived, without waiting for more
        taken = bytes(buffer)
        buffer.clear()
        return taken


@pytest.fixture(params=["", *NODES], ids=lambda role: f"least-{role}" if role else "default")
async def stages(request: pytest.FixtureRequest) -> AsyncIterator[tuple[Stage, Stage]]:
    with running_redis_server() as reference:
        async with least_cluster(request.param) if request.param else RedisNode() as node:
            ours, theirs = Stage(node.redis if request.param else node.port), Stage(reference.port)
            await ours.open()
            await theirs.open()
            yield ours, theirs
            ours.close()
            theirs.close()


def _key(rng: Random) -> bytes:
    return rng.choice(KEYS)


def _side(rng: Random) -> bytes:
    return rng.choice((b"LEFT", b"RIGHT"))


def _keys_of(words: Words) -> set[bytes]:
    """Return the keys for which a blocking command waits."""
    return {words[1]} if words[0] == b"BLMOVE" else set(words) & {*KEYS, MOVED, *MIXED}


def _have_no_order(keys: set[bytes], other_keys: set[bytes]) -> bool:
    """Return whether two clients wait for the same key, and one for so many that it has no place in the queue.

    This is a limit in docs/redis.md, which the least thresholds bring down to two keys."""
    return bool(keys & other_keys) and max(len(keys), len(other_keys)) > THRESHOLDS.watched_singly


def _waits(rng: Random) -> Words:
    return rng.choice(
        (
            [rng.choice((b"BLPOP", b"BRPOP")), *rng.sample(KEYS, rng.randint(1, 3)), b"0"],
            [rng.choice((b"BLPOP", b"BRPOP")), *rng.sample(KEYS, 3), b"0"],
            [b"BLMOVE", _key(rng), MOVED, _side(rng), _side(rng), b"0"],
            [rng.choice((b"BLPOP", b"BRPOP")), MOVED, b"0"],
            [b"BLMPOP", b"0", b"2", *rng.sample(KEYS, 2), _side(rng), b"COUNT", b"2"],
            [b"BLPOP", rng.choice(MIXED), b"0"],
            [rng.choice((b"BZPOPMIN", b"BZPOPMAX")), rng.choice(MIXED), b"0"],
            [b"XREAD", b"BLOCK", b"0", b"STREAMS", rng.choice(MIXED), b"$"],
        )
    )


def _moves(rng: Random, number: int) -> Words:
    element = b"%d" % number
    push = [rng.choice((b"LPUSH", b"RPUSH")), _key(rng)]
    return rng.choice(
        (
            [*push, *[b"%d.%d" % (number, n) for n in range(rng.randint(1, 3))]],
            *7 * ([*push, element],),
            [b"RENAME", *rng.sample(KEYS, 2)],
            [b"COPY", *rng.sample(KEYS, 2), b"REPLACE"],
            [b"LMOVE", _key(rng), _key(rng), _side(rng), _side(rng)],
            *3 * ([b"DEL", *KEYS],),
            [b"RPUSH", rng.choice(MIXED), element],
            [b"ZADD", rng.choice(MIXED), element, element],
            [b"XADD", rng.choice(MIXED), b"%d-0" % number, b"f", b"v"],
            [b"SET", rng.choice(MIXED), element],
            *5 * ([b"DEL", *MIXED],),
        )
    )


@pytest.mark.hypothesis
@pytest.mark.parametrize("seed", range(in_soak(16)))
async def test_blocked_clients_get_the_same_replies_as_in_redis(stages: tuple[Stage, Stage], seed: int) -> None:
    rng = Random(seed)
    history: list[str] = []
    woken = 0
    waiting: dict[int, set[bytes]] = {}
    for number in range(1, 150):
        client = rng.randrange(FREE) if rng.random() < 0.55 else FREE
        if client in waiting and not THRESHOLDS.slice_ns:
            client = FREE  # pipelines of clients that wake together would take turns, which they do not in Redis
        words = _moves(rng, number) if client == FREE else _waits(rng)
        if client != FREE and any(_have_no_order(_keys_of(words), keys) for keys in waiting.values()):
            client, words = FREE, _moves(rng, number)
        history.append(f"{client}: {b' '.join(words)!r}")
        ours, theirs = [await stage.send(client, words) for stage in stages]
        assert ours == theirs, "\n".join(history[-40:])
        waiting = {at: keys for at, keys in {**waiting, client: _keys_of(words)}.items() if not ours[at]}
        woken += sum(bool(reply) for at, reply in enumerate(ours) if at != client)
    assert woken, "no client was unblocked, so the test checks nothing"
