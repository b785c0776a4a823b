"""The scripts of a queue find the keys of the next jobs in the cache, and INFO reads no new keys."""

from contextlib import asynccontextmanager, closing
from uuid import NAMESPACE_URL, uuid5

import pytest

from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.socket_client import connected
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.eventually import eventually
from tests.kit.fakes.slow_disk import SlowDisk

JOBS = 100
WORK = "local id = redis.call('LPOP', KEYS[1]) return redis.call('GET', 'job:' .. id)"
POPS = {
    "RPOPLPUSH": ("LPUSH", "redis.call('RPOPLPUSH', KEYS[1], 'active')"),
    "LMOVE": ("LPUSH", "redis.call('lmove', KEYS[1], 'active', 'right', 'left')"),
    "LPOP": ("RPUSH", "redis.call('LPOP', KEYS[1], 1)[1]"),
    "ZPOPMIN": ("ZADD", "redis.call('ZPOPMIN', KEYS[1])[1]"),
}
IDS = {"numbers": str, "UUIDs": lambda number: str(uuid5(NAMESPACE_URL, str(number)))}


@pytest.mark.parametrize("id_of", IDS.values(), ids=IDS)
@pytest.mark.parametrize(("add", "pop"), POPS.values(), ids=POPS)
async def test_only_the_first_jobs_wait_for_the_disk(add, pop, id_of):
    script = f"""local id = {pop}
        return {{redis.call('HGETALL', 'q1:' .. id), redis.call('GET', 'q1:' .. id .. ':lock')}}"""
    async with RedisNode() as node, connected(node.port) as client:
        THRESHOLDS.inline_bytes = 2000
        for number in range(JOBS):
            await client.call("HSET", f"q1:{id_of(number)}", "data", str(number) * 3000)
            await client.call("SET", f"q1:{id_of(number)}:lock", number)
            await client.call(add, "wait", *[number] * (add == "ZADD"), id_of(number))
        with closing(SlowDisk(node.store)) as disk:
            disk.evict()
            waiting_jobs = []
            for number in range(JOBS):
                mine = {
                    key
                    for key in disk.cold
                    if key.endswith((b"q1:%b" % id_of(number).encode(), b"q1:%b:lock" % id_of(number).encode()))
                }
                mine |= {key for key in disk.cold if node.store.engine.data.get(key) == b"%d" % number * 3000}
                waiting_jobs += [number] * bool(mine)
                reply = await client.call("EVAL", script, 1, "wait")
                assert reply == [[b"data", b"%d" % number * 3000], b"%d" % number]
                await eventually(lambda: not disk.fetcher.waiting)
            assert waiting_jobs == [0, 1]
            assert disk.blocking == []


@asynccontextmanager
async def queue_of(ids):
    """Yield a function that executes the next job, and one that returns the IDs whose keys are not cached."""
    async with RedisNode() as node, connected(node.port) as client:
        await client.call("RPUSH", "queue", *ids)
        await client.call("MSET", *(word for id in ids for word in (f"job:{id}", "payload")))
        with closing(SlowDisk(node.store)) as disk:
            disk.evict(keeps=lambda key: b"job:" not in key)

            async def work():
                assert await client.call("EVAL", WORK, 1, "queue") in ("payload", b"payload")
                await eventually(lambda: not (disk.fetcher.waiting or disk.fetcher.loaders.busy))

            yield work, lambda: {key.partition(b"job:")[2].decode() for key in disk.cold}


@pytest.mark.parametrize("jobs", [10, 300])
async def test_after_two_jobs_the_key_of_each_next_one_is_cached(jobs):
    async with queue_of([str(number) for number in range(jobs)]) as (work, cold):
        await work()
        for number in range(2, jobs):
            await work()
            assert str(number) not in cold()


async def test_elements_that_are_too_long_for_an_id_are_not_followed():
    async with queue_of(["1", "2", "3", "x" * 201, "5"]) as (work, cold):
        await work()
        await work()
        assert cold() == {"x" * 201, "5"}


async def test_an_id_within_a_word_gives_no_pattern():
    async with RedisNode() as node, connected(node.port) as client:
        await client.call("RPUSH", "queue", 1, 2, 3)
        await client.call("MSET", "job:10", "a", "job:20", "b", "job:30", "c")
        with closing(SlowDisk(node.store)) as disk:
            disk.evict(keeps=lambda key: b"job:" not in key)
            for _ in range(2):
                await client.call("EVAL", WORK.replace(".. id", ".. id .. '0'"), 1, "queue")
            await eventually(lambda: not (disk.fetcher.waiting or disk.fetcher.loaders.busy))
            assert [key[-2:] for key in disk.cold] == [b"30"]


async def test_info_reads_the_same_few_keys_each_time():
    async with RedisNode() as node, connected(node.port) as client:
        for number in range(2000):
            await client.call("SET", number, "v", "EX", 1000)
        with closing(SlowDisk(node.store)) as disk:
            disk.evict()
            loads = []
            for _ in range(10):
                reply = await client.call("INFO", "keyspace")
                await eventually(lambda: not disk.fetcher.waiting)
                loads.append(len(disk.loaded))
            assert loads[1] == loads[-1] < 300
            assert 900_000 < int(bytes(reply).split(b"avg_ttl=")[1].split(b",")[0]) <= 1_000_000
