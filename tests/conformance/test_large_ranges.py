"""While the purge of a large range is unfinished, every reply is that of a real server. Then no record is left."""

from collections import Counter
from contextlib import AsyncExitStack, closing
from random import Random

import pytest

from elastickv.kv.keyspace import ELEMENT
from elastickv.redis_api.values.collections import incarnation_of
from elastickv.redis_api.values.removals import REMOVAL_PREFIX
from elastickv.redis_api.values.stream.entries import size_of_words
from elastickv.redis_api.values.stream.streams import open_stream
from elastickv.redis_api.values.tree.nodes import Inner
from elastickv.redis_api.values.zset import sorted_sets
from tests.conformance.differential import Rules
from tests.conformance.large_ranges import KINDS, SETTINGS, THRESHOLDS, RangeCommands
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.socket_client import BlockingClient
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.fakes.engine import DictEngine
from tests.kit.fakes.slow_disk import SlowDisk
from tests.kit.fakes.store import FakeStore
from tests.kit.references.redis_server import Server, running_redis_server
from tests.kit.soak import thorough
from tests.kit.thresholds import set_thresholds


@pytest.fixture(scope="module", params=[Server.VALKEY, Server.REDIS_8], ids=lambda server: server.name)
def reference(request):
    with running_redis_server(server=request.param) as server, closing(BlockingClient(server.port)) as client:
        yield request.param, client


class Ours:
    """A node whose purge runs only when the test says so."""

    def __init__(self, stack, is_cold, few_waits):
        self._stack, self._is_cold, self._few_waits = stack, is_cold, few_waits

    async def start(self, data):
        """Like a node that has restored these records, or got them with a snapshot."""
        engine = DictEngine()
        store = FakeStore(engine=engine)
        store.run(lambda view: [view.put(key, value) for key, value in data.items()])
        store.clock.advance(self.node.store.clock.wall_ms() / 1000 + 1 - store.clock.wall_ms() / 1000 if data else 0)
        self.node = RedisNode(store=store)
        self.node.server.state.scheduler.chores.remove(self.node.server.housekeeping.purge)
        await self._stack.enter_async_context(self.node)
        self.disk = self._stack.enter_context(closing(SlowDisk(store))) if self._is_cold else None
        self.client = DirectClient(self.node)
        for argv in SETTINGS:
            await self.ask(argv)

    async def ask(self, argv):
        if self.disk:
            assert self.disk.blocking == []
            self.node.databases.trees.clear()
            self.disk.evict()
        return self.client.ask(*argv) or await self.client.later()

    async def purge(self, limit):
        await self.node.server.state.scheduler.execute(lambda _: self.node.databases.purge(limit))
        if self.disk and self._few_waits:  # `ask` evicts what the step has waited for, so the purge may give up waiting
            self.disk.blocking.clear()

    def records(self, key):
        """The number of the key's records, by their marks."""
        incarnation = incarnation_of(self.client.call.db.lookup(key).raw)
        data = self.node.store.engine.data
        return Counter(name[9:10] for name in data if incarnation and name.startswith(ELEMENT + incarnation))


def count_nodes(tree, node):
    if not isinstance(node, Inner):
        return 1
    return 1 + sum(count_nodes(tree, child) for child in node.children)


def check_records(ours, kind, key):
    client, records = ours.client, ours.records(key)
    if kind == "zset":
        members = client.run("ZRANGE", key, 0, -1)
        tree = sorted_sets.find(client.call.db, key)._tree
        assert (records[b"m"], records[b"n"]) == (len(members), count_nodes(tree, tree._root))
        assert records[b"x"] == records[b"y"] == 0
    elif kind == "list":
        assert records[b"p"] <= records[b"c"] <= client.run("LLEN", key)
    else:
        stream = open_stream(client.call.db, key)
        pending = sum(group[b"pending"] for group in client.run("XINFO", "GROUPS", key))
        assert (records[b"e"], records[b"p"], records[b"q"]) == (stream.count, pending, pending)
        assert records[b"t"] <= pending
        assert stream.word_bytes == sum(size_of_words(stored) for _, stored in stream.stored(0, stream.last))


@pytest.mark.parametrize("seed", range(thorough(40, otherwise=4)))
@pytest.mark.parametrize("kind", KINDS)
async def test_replies_and_records(reference, kind, seed):
    (server, theirs), rng = reference, Random(f"{kind}/{seed}")
    if server is Server.REDIS_8:  # it has further options only for streams
        kind = "stream"
    set_thresholds(**THRESHOLDS, disk_waits=(disk_waits := rng.choice([2, 16])))
    commands, rules = RangeCommands(rng, [kind], of_redis=server is Server.REDIS_8), Rules(server)
    theirs.one("FLUSHALL")
    history, unfinished = [], 0
    async with AsyncExitStack() as stack:
        ours = Ours(stack, is_cold=seed % 4 == 3, few_waits=disk_waits == 2)
        await ours.start({})

        async def compare(argv):
            history.append(b" ".join(argv).decode())
            wire, right = await ours.ask(argv), theirs.one(*argv)
            if wire != right and not rules.excused(argv, wire, right):
                one, other = rules.normalised(argv, wire, False), rules.normalised(argv, right, False)
                assert one == other, "\n".join([*history, str(one), str(other)])

        for argv in commands.preparation():
            await compare(argv)
        for number in range(100 if ours.disk else 300):
            for argv in [commands.draw(), *commands.additions(rng.choice([0, 0, 0, 8]) * (kind == "stream"))]:
                await compare(argv)
            unfinished += any(key.startswith(REMOVAL_PREFIX) for key in ours.node.store.engine.data)
            for _ in range(rng.choice([0, 0, 1, 5])):
                await ours.purge(rng.choice([1, 4, 50]))
            if number % 80 == 40:
                await ours.start(dict(ours.node.store.engine.data))
        assert unfinished or kind == "stream", "a stream only gets a marker if a consumer has many entries"
        while ours.node.databases.clearing.purgeable:
            await ours.purge(1000)
        if ours.disk:
            ours.disk.cold.clear()
        for key in ours.client.run("KEYS", "*"):
            check_records(ours, kind, key)
        assert not any(key.startswith(REMOVAL_PREFIX) for key in ours.node.store.engine.data)
