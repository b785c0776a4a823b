"""A write whose elements are not in the page cache waits alone: its job gives way, and may be rehearsed."""

from contextlib import AsyncExitStack, closing

import pytest

from elastickv.errors import Fault, KvError, NotServing
from elastickv.kv.keyspace import ELEMENT
from elastickv.kv.views.view import View
from elastickv.redis_api.values.database import Databases
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.socket_client import connected
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.compiled import needs_source
from tests.kit.eventually import eventually
from tests.kit.fakes.slow_disk import SlowDisk

SIZE = 400
MEMBERS = [f"m{number:03}" for number in range(SIZE)]
WRITES = {
    "ZREMRANGEBYSCORE zset 10 309": 300,
    "ZUNIONSTORE new 1 zset": SIZE,
    "COPY set new": 1,
    "SINTERSTORE new set set": SIZE,
    "LREM list 0 m399": 1,
    "LINSERT list BEFORE m300 new": SIZE + 1,
    "SORT list ALPHA STORE new": SIZE,
    "XTRIM stream MINID 151": 150,
}


@pytest.fixture
async def node():
    THRESHOLDS.inline_bytes = THRESHOLDS.inline_sorted_set_bytes = 0
    THRESHOLDS.chunk_elements = THRESHOLDS.fetched_scan_records = THRESHOLDS.disk_waits = 4
    async with RedisNode() as node:
        yield node


@pytest.fixture
async def clients(node):
    async with AsyncExitStack() as stack:
        yield [await stack.enter_async_context(connected(node.port)) for _ in range(2)]


@pytest.fixture
async def disk(node, clients):
    """Only the elements are cold, so each write begins."""
    call = clients[0].call
    await call("ZADD", "zset", *(word for pair in enumerate(MEMBERS) for word in pair))
    await call("SADD", "set", *MEMBERS)
    await call("RPUSH", "list", *MEMBERS)
    for number in range(SIZE):
        await call("XADD", "stream", number + 1, "f", "v")
    with closing(SlowDisk(node.store)) as disk:
        node.databases.trees.clear()
        disk.evict(keeps=lambda key: not key.startswith(ELEMENT))
        yield disk
        assert disk.blocking == []


def forbid_sleeping_writers(node, disk):
    """Return a list of the records that are read while a job excludes other writers."""
    slept_for, load = [], disk.load

    def load_and_check(offset, size):
        writer = node.server.state.jobs.writer
        if writer is not None and writer.has_slept:
            slept_for.append(offset)
        load(offset, size)

    disk.load = load_and_check
    return slept_for


@pytest.mark.parametrize("in_transaction", [False, True], ids=["alone", "in a transaction"])
@pytest.mark.parametrize(("command", "reply"), WRITES.items())
async def test_others_write_meanwhile(node, clients, disk, command, reply, in_transaction):
    cold, other = clients
    slept_for = forbid_sleeping_writers(node, disk)
    with disk.held():
        cold.send(*(["MULTI", "INCR n", command, "EXEC"] if in_transaction else ["INCR n", command]))
        await disk.until_reading()
        await other.ask("APPEND hot x", ":1")
    await cold.expect(f"+OK +QUEUED +QUEUED *2 :1 :{reply}" if in_transaction else f":1 :{reply}")
    assert slept_for == []
    await other.ask("GET n", "$1 1")
    assert await other.call("DBSIZE") == len(await other.call("KEYS", "*"))


async def test_the_write_sees_what_others_have_written_meanwhile(clients, disk):
    cold, other = clients
    with disk.held():
        cold.send("SINTERSTORE new set set")
        await disk.until_reading()
        await other.ask("UNLINK set", ":1")
    await cold.expect(":0")


async def test_a_write_that_gives_way_announces_its_changes_once(clients, disk):
    cold, subscriber = clients
    await cold.ask("CONFIG SET notify-keyspace-events KA", "+OK")
    await subscriber.call("SUBSCRIBE", "__keyspace@0__:n")
    cold.send("MULTI", "INCR n", "COPY set new", "EXEC", "DEL n")
    assert (await subscriber.reader.readuntil(b"del\r\n")).count(b"incrby") == 1


@pytest.mark.parametrize("command", ["ZUNIONSTORE new 1 zset", "SINTERSTORE new set set", "SORT list ALPHA STORE new"])
async def test_a_write_that_cannot_fit_is_refused_without_excluding_others(node, clients, disk, command):
    slept_for = forbid_sleeping_writers(node, disk)
    node.store.view.most_bytes = 2000
    assert "split it" in str(await clients[0].call(*command.split()))
    assert slept_for == []
    await clients[0].ask("EXISTS new", ":0")


async def test_a_rehearsal_goes_on_after_a_command_with_the_wrong_type(node, clients, disk):
    slept_for = forbid_sleeping_writers(node, disk)
    clients[0].send("MULTI", "LPUSH set x", "SINTERSTORE new set set", "EXEC")
    assert (await clients[0].reader.readuntil(b":%d\r\n" % SIZE)).count(b"WRONGTYPE") == 1
    assert slept_for == []


@needs_source
@pytest.mark.parametrize("error", [KvError(Fault.INTERNAL), ZeroDivisionError()])
async def test_a_write_does_without_a_rehearsal_that_fails(node, clients, disk, monkeypatch, caplog, error):
    route, failures = node.server.state.routes.find([b"sinterstore"]), []
    handler = route.handler

    def fail_in_rehearsal(call):
        if call.view is node.store.view:
            return handler(call)
        failures.append(error)
        raise error

    monkeypatch.setattr(route, "handler", fail_in_rehearsal)
    await clients[0].ask("SINTERSTORE new set set", f":{SIZE}")
    assert failures == [error]
    assert ("could not be rehearsed" in caplog.text) == (not isinstance(error, KvError))
    caplog.clear()


@needs_source
async def test_a_write_that_gives_way_is_repeated_if_the_sizes_cannot_be_read(clients, disk, monkeypatch):
    failures = []

    def fail_once(_):
        monkeypatch.undo()
        failures.append(True)
        raise NotServing("the state is damaged")

    monkeypatch.setattr(Databases, "reload_sizes", fail_once)
    clients[0].send("MULTI", "INCR n", "COPY set new", "EXEC")
    await clients[0].expect("+OK +QUEUED +QUEUED *2 :1 :1")
    assert (failures, await clients[0].call("DBSIZE")) == ([True], 6)


@needs_source
async def test_a_write_whose_changes_cannot_be_kept_fails_whole(clients, disk, monkeypatch, caplog):
    def fail_once(_):
        monkeypatch.undo()
        raise MemoryError

    monkeypatch.setattr(View, "keep", fail_once)
    assert "internal" in str(await clients[0].call("COPY", "set", "new")).lower()
    await clients[1].ask("EXISTS new", ":0")
    assert "could not be kept" in caplog.text
    caplog.clear()


async def test_a_client_may_leave_during_a_rehearsal(node, clients, disk):
    THRESHOLDS.disk_waits = 1
    clients[0].send("COPY set new")
    await eventually(lambda: len(disk.loaded) > 20, pause=0)
    with disk.held():
        clients[0].writer.transport.abort()
        await clients[1].ask("PING", "+PONG")
    await eventually(lambda: not disk.fetcher.loaders.busy)
    assert await clients[1].call("SCARD", "new") in (0, SIZE)
    await clients[1].ask("SET k v", "+OK")


async def test_monitor_shows_a_write_once_that_gives_way_in_a_later_slice(clients, disk):
    writer, monitor = clients
    disk.cold.clear()
    THRESHOLDS.slice_ns, THRESHOLDS.trimmed_singly, THRESHOLDS.uncounted_units = 0, 10, 100
    THRESHOLDS.units_between_pauses = 1
    await monitor.ask("MONITOR", "+OK")
    await writer.ask("XTRIM stream MINID 181", ":180")
    await writer.call("ECHO", "end")
    assert (await monitor.reader.readuntil(b'"end"')).count(b"XTRIM") == 1
