"""A backup that is made while large ranges wait for the purge, and a node that is restored from it."""

from contextlib import closing
from itertools import count

from elastickv.kv.keyspace import prefix_end
from elastickv.redis_api.values.removals import REMOVAL_PREFIX
from elastickv.storage.state.lmdb_engine import LmdbEngine
from tests.kit.forks import elastickv

SIZE = 100_000
KEPT = 10
PENDING = 3000


def fill(client, size):
    client.flushall()
    for first in range(0, size, 10_000):
        client.zadd("zset", {f"m{number}": number for number in range(first, first + 10_000)})
        client.rpush("list", *(b"%0100d" % number for number in range(first, first + 10_000)))
    with client.pipeline(transaction=False) as pipeline:
        for number in range(PENDING + KEPT):
            pipeline.xadd("stream", {"f": "v"}, id=number + 1)
        pipeline.xgroup_create("stream", "g", 0)
        pipeline.xreadgroup("g", "goes", {"stream": ">"}, count=PENDING)
        pipeline.xreadgroup("g", "stays", {"stream": ">"})
        pipeline.execute()


def remove_and_write_again(client, size):
    with client.pipeline() as transaction:
        transaction.zremrangebyscore("zset", KEPT, "+inf").zadd("zset", {"m500": 500})
        transaction.ltrim("list", 0, KEPT - 1).rpush("list", "new")
        transaction.xgroup_delconsumer("stream", "g", "goes").xclaim("stream", "g", "stays", 0, [7], force=True)
        assert transaction.execute()[:5] == [size - KEPT, 1, True, KEPT + 1, PENDING]


def check(client):
    assert client.zrange("zset", 0, -1) == [b"m%d" % number for number in (*range(KEPT), 500)]
    assert client.zmscore("zset", ["m9", "m10", "m499", "m500", f"m{SIZE - 1}"]) == [9, None, None, 500, None]
    assert client.lrange("list", 0, -1) == [*(b"%0100d" % number for number in range(KEPT)), b"new"]
    pending = [entry["message_id"] for entry in client.xpending_range("stream", "g", "-", "+", 100)]
    assert pending == [b"%d-0" % number for number in (7, *range(PENDING + 1, PENDING + KEPT + 1))]


def test_a_restored_node_hides_the_ranges_and_finishes_their_purge(make_cluster, tmp_path):
    source = make_cluster(1).wait_for_leader()
    for attempt in count():
        assert attempt < 4, "the purge always ends before the backup begins"
        with source.redis(socket_timeout=60) as client:
            fill(client, SIZE << attempt)
            remove_and_write_again(client, SIZE << attempt)
        file, new = tmp_path / f"{attempt}.backup", make_cluster(1, started=False)
        (node,) = new.nodes
        elastickv("backup", file, "--address", source.address, "--raftDataDir", source.data_dir, check=True)
        elastickv("restore", file, "--raftDataDir", node.data_dir, "--raftId=n1", "--address", node.address, check=True)
        with closing(LmdbEngine(node.data_dir / "state")) as engine:
            if any(engine.scan(REMOVAL_PREFIX, prefix_end(REMOVAL_PREFIX))):
                break
    node.start()
    with new.wait_for_leader().redis() as client:
        check(client)
        new.wait_until(lambda: not client.info("memory")["lazyfree_pending_objects"], "the purge has ended")
        check(client)
        client.save()
        new.wait_until(lambda: client.info("memory")["used_memory"] < 2_000_000, "the space is free")
