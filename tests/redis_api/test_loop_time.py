"""No command blocks the event loop, however large its keys are.

Every command that reads or writes data is run on large keys, and the work between two turns of the loop is
counted: the records that are read, and new objects that the garbage collector tracks. Other work, such as sorting,
only shows in the CPU time, which `tests.bench.time_limits` judges.
"""

import asyncio
import gc
from collections.abc import AsyncIterator, Callable, Iterator
from itertools import chain, islice
from time import thread_time
from typing import Any

import pytest
from sortedcontainers import SortedDict

from elastickv.kv.ports import Ticket
from elastickv.kv.views.fixed_view import FixedView
from elastickv.kv.views.layers import Layer
from elastickv.redis_api.codecs.resp import encode_command
from elastickv.redis_api.table.documentation import documentation_of
from elastickv.redis_api.table.registry import Flag
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.examples import TURN_ON_MODULES, Words, all_commands, calls, examples, large_keys
from tests.kit.clients.searching import SearchClient
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.fakes.engine import DictEngine
from tests.kit.fakes.store import FakeStore
from tests.kit.thresholds import set_thresholds

ELEMENTS = 5000


class SortedEngine(DictEngine):
    """An engine whose scans only take time for the keys that are read."""

    def __init__(self) -> None:
        self.data: Any = SortedDict()
        self.reads = 0

    def get(self, key: bytes) -> bytes | None:
        self.reads += 1
        return self.data.get(key)

    def scan(self, start: bytes, end: bytes, *, reverse: bool = False) -> Iterator[tuple[bytes, bytes]]:
        inclusive = (True, False)
        low, high = start, end or None
        while keys := list(islice(self.data.irange(low, high, inclusive, reverse), 250)):
            for key in keys:
                if key in self.data:
                    self.reads += 1
                    yield key, self.data[key]
            if reverse:
                high, inclusive = keys[-1], (True, False)
            else:
                low, inclusive = keys[-1], (False, False)


class MeasuredStore(FakeStore):
    """Measures the work of the fake store itself, and can undo the writes of a command."""

    def __init__(self) -> None:
        super().__init__(engine=SortedEngine())
        self.clock.step_ns = THRESHOLDS.slice_ns // 2
        self.request_timeout = 60.0  # a search waits for its index
        self.spent = 0.0
        self.created = 0
        self.reload: Callable[[], None] = lambda: None
        self.jobs: Any = None
        self.before: list[tuple[bytes, bytes | None]] = []

    def settle(self) -> Ticket | None:
        began, objects = thread_time(), gc.get_count()[0]
        for step in self.hooks.before_proposal:
            step()
        self.view.write_out()
        forming = self.view.forming
        data: Any = self.engine.data
        for start, end in forming.ranges:
            for key in list(data.irange(start, end or None, (True, False))):
                self.before.append((key, data.pop(key)))
        forming.ranges.clear()
        for key, value in forming.puts.items():
            self.before.append((key, data.get(key)))
            if value is None:
                data.pop(key, None)
            else:
                data[key] = value
        forming.clear()
        self.view.applied = Layer()
        self.view.dependency = None
        self.created += gc.get_count()[0] - objects
        self.spent += thread_time() - began
        return None

    def fixed_view(self, look: Callable[[], None]) -> FixedView:
        return FixedView(self.view, self.engine, look)

    async def undo_writes(self) -> None:
        """A job that fills an index ends first, or it would write its progress into the restored data."""
        while self.jobs.writer is not None:  # noqa: ASYNC110  # the job takes a few turns
            await asyncio.sleep(0)
        self.settle()
        for key, value in reversed(self.before):
            if value is None:
                self.engine.data.pop(key, None)
            else:
                self.engine.data[key] = value
        self.before.clear()
        self.view.applied = Layer()
        self.reload()


class Meter:
    """The most reads, new objects and CPU time between two turns of the loop."""

    def __init__(self, store: MeasuredStore) -> None:
        self.store = store
        self.most = [0, 0, 0.0]
        self._task = asyncio.create_task(self._measure())

    def _totals(self) -> tuple[int, int, float]:
        store = self.store
        return store.engine.reads, gc.get_count()[0] - store.created, thread_time() - store.spent

    async def _measure(self) -> None:
        after = self._totals()
        while True:
            await asyncio.sleep(0)
            before, after = after, self._totals()
            self.most = [max(most, end - start) for most, start, end in zip(self.most, before, after, strict=True)]

    def stop(self) -> None:
        self._task.cancel()


class Client:
    def __init__(self, reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        self.reader, self.writer = reader, writer

    async def run(self, wire: bytes) -> bytes:
        """Return the beginning of the reply."""
        mark = b"$7\r\nthe-end\r\n"
        for at in range(0, len(wire), 4096):
            self.writer.write(wire[at : at + 4096])
            await asyncio.sleep(0)
        self.writer.write(encode_command([b"ECHO", b"the-end"]))
        first = b""
        last = b""
        while not last.endswith(mark):
            chunk = await self.reader.read(1 << 16)
            assert chunk
            first = first or chunk[:200]
            last = last[-100:] + chunk
        return first


def encoded(words: Words) -> bytes:
    return encode_command([word.encode() for word in words])


@pytest.fixture(autouse=True)
def count_few_elements_as_many() -> Iterator[None]:
    """With a low limit, thousands of elements are processed in steps as a million would be. There are no GC pauses."""
    set_thresholds(many_elements=100, chunk_elements=4, largest_window=32, units_between_pauses=32)
    set_thresholds(sorted_at_once=250, step_writes=250, waiting_members=50, whole_reservoir=250, trimmed_singly=250)
    set_thresholds(idle_index_ns=3600 * 10**9, open_block_ns=3600 * 10**9)  # no timer starts a new segment
    gc.disable()
    yield
    gc.enable()


@pytest.fixture
async def store() -> MeasuredStore:
    return MeasuredStore()


@pytest.fixture
def keys() -> list[str]:
    return list(large_keys(ELEMENTS))


@pytest.fixture
async def client(store: MeasuredStore, keys: list[str]) -> AsyncIterator[Client]:
    async with RedisNode(store=store) as node:

        def reload() -> None:
            node.databases.load()
            node.server.state.indexes.reload()

        store.reload, store.jobs = reload, node.server.state.jobs
        reader, writer = await asyncio.open_connection("127.0.0.1", node.port)
        client = Client(reader, writer)
        for words in chain([TURN_ON_MODULES], *[large_keys(ELEMENTS)[key] for key in keys]):
            assert not (await client.run(encoded(words))).startswith(b"-")
        await SearchClient(node).upkeep()  # `undo_writes` must not remove chunks of a segment that is being written
        store.before.clear()
        yield client
        writer.close()


def test_every_command_that_uses_data_has_a_large_example() -> None:
    for command in all_commands():
        uses_data = bool(command.flags & (Flag.WRITE | Flag.READONLY)) and not command.refusal
        assert uses_data == any(kind == "large" for kind, _, _ in documentation_of(command).examples), command.name


def count_to(number: int) -> float:
    began = thread_time()
    for _ in range(number):
        pass
    return thread_time() - began


async def test_no_command_blocks_the_event_loop(client: Client, store: MeasuredStore, report_time) -> None:
    meter = Meter(store)
    too_much, times = [], []
    for example in examples("large"):
        for words in calls(example.text, ELEMENTS):
            wire, name = encoded(words), str(words[:4])[:80]
            await asyncio.sleep(0)
            meter.most = [0, 0, 0.0]
            reply = await client.run(wire)
            assert example.command.group != "search" or not reply.startswith(b"-"), f"{name}: {reply!r}"
            reads, objects, seconds = meter.most
            times.append((seconds, name))
            if reads > ELEMENTS // 10 or objects > ELEMENTS // 2:
                too_much.append(f"{name}: {reads} reads, {objects} objects")
        await store.undo_writes()
    meter.stop()
    assert not too_much, "\n".join(too_much)
    # What takes this long for a few thousand elements takes longer than an election timeout for a million.
    limit = 20 * min(count_to(100_000) for _ in range(5))
    for seconds, name in sorted(times)[-5:]:
        report_time(seconds, limit=limit, what=name)


MANY_KEYS = [f"key:{number}" for number in range(ELEMENTS)]


@pytest.mark.parametrize(
    "commands",
    [
        [["WATCH", *MANY_KEYS], ["MULTI"], ["SET", "a", "1"], ["EXEC"]],
        [["WATCH", *MANY_KEYS], ["SWAPDB", "0", "1"], ["FLUSHALL"], ["UNWATCH"]],
        [["BLPOP", *MANY_KEYS, "0.01"]],
        [["XREAD", "BLOCK", "10", "STREAMS", *MANY_KEYS, *["$"] * ELEMENTS]],
    ],
    ids=["EXEC", "SWAPDB", "BLPOP", "XREAD"],
)
@pytest.mark.parametrize("keys", [["*"]], ids=["small keys"])
async def test_watching_many_keys_does_not_block_the_event_loop(client: Client, store: MeasuredStore, commands) -> None:
    set_thresholds(watched_singly=100)
    meter = Meter(store)
    for words in commands:
        if words[0] in ("MULTI", "SET"):  # `run` would queue its ECHO
            client.writer.write(encoded(words))
        else:
            assert b"-ERR" not in await client.run(encoded(words))
    meter.stop()
    reads, objects, _ = meter.most
    assert reads <= ELEMENTS // 10
    assert objects <= ELEMENTS // 2
