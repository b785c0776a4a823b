"""A script that pops the ID of a job lets the node fetch the keys of the next jobs."""

from contextlib import asynccontextmanager, closing

import pytest

from tests.kit.clients.socket_client import connected
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.eventually import eventually
from tests.kit.fakes.slow_disk import SlowDisk

WORK = "local id = redis.call('LPOP', KEYS[1]) return redis.call('GET', 'job:' .. id)"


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
                await eventually(lambda: not disk.fetcher.loaders.busy)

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
            await eventually(lambda: not disk.fetcher.loaders.busy)
            assert [key[-2:] for key in disk.cold] == [b"30"]
