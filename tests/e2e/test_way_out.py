"""The data of a cluster reach Valkey while clients write: in a file of one moment, and key by key."""

from __future__ import annotations

import itertools
import random
import subprocess
import threading
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from typing import Any

import pytest
import redis

from elastickv.tools.migration.comparison import difference
from elastickv.tools.migration.databases import read, scan
from tests.e2e.conftest import ClusterFactory
from tests.kit.clients.going_back import going_back
from tests.kit.clusters.local_cluster import LocalCluster, Node
from tests.kit.eventually import wait_until
from tests.kit.forks import elastickv
from tests.kit.references.redis_server import Server, running_redis_server
from tests.kit.tools import program

ACCOUNTS = [f"account{number}" for number in range(2000)]


@pytest.fixture(scope="module")
def cluster(make_shared_cluster: ClusterFactory) -> LocalCluster:
    return make_shared_cluster(2, extra_flags=["--redisClusterEnabled"])


@contextmanager
def writing(node: Node, write: Callable[[redis.Redis, int], object]) -> Iterator[None]:
    ended = threading.Event()

    def work() -> None:
        with node.redis(socket_timeout=60) as client:
            for number in itertools.count():
                write(client, number)
                if ended.wait(0.015):
                    return

    with ThreadPoolExecutor(1) as threads:
        task = threads.submit(work)
        try:
            yield
        finally:
            ended.set()
        task.result()


def export_through_backup(node: Node, file: Path, **options: Any) -> None:
    scratch = file.with_name("scratch")
    scratch.mkdir()
    backup = ("--backupFrom", node.address, "--raftDataDir", node.data_dir, "--scratch", scratch)
    with node.redis() as client:
        client.config_resetstat()
        elastickv("export", file, "--redisAddress", node.redis_address, *backup, **options)
        assert not {"cmdstat_sync", "cmdstat_scan"} & set(client.info("commandstats"))
    assert not list(scratch.iterdir())


def test_a_file_has_one_moment_and_all_acknowledged_writes(cluster: LocalCluster, tmp_path: Path) -> None:
    leader, follower = cluster.wait_for_leader(), cluster.followers()[0]
    acknowledged = 0

    def transfer(client: redis.Redis, _: int) -> None:
        nonlocal acknowledged
        transaction = client.pipeline()
        for _ in range(10):
            transaction.decr(random.choice(ACCOUNTS)).incr(random.choice(ACCOUNTS))
        acknowledged = transaction.incr("transfers").execute()[-1]

    with leader.redis() as client:
        client.mset(dict.fromkeys(ACCOUNTS, 100))
    file = tmp_path / "dump.rdb"
    exports = [
        partial(subprocess.run, [program("valkey-cli"), "-u", f"redis://{leader.redis_address}", "--rdb", file]),
        partial(subprocess.run, [program("redis-cli"), "-u", f"redis://{follower.redis_address}", "--rdb", file]),
        partial(elastickv, "export", file, "--redisAddress", follower.redis_address),
        partial(export_through_backup, leader, file),
    ]
    with writing(leader, transfer):
        wait_until(lambda: acknowledged > 0, "a transfer is made")
        for export in exports:
            before = acknowledged
            export(check=True, timeout=120)
            with running_redis_server("--dir", str(tmp_path), server=Server.VALKEY) as server:
                loaded = server.client()
                wait_until(lambda: b"loading:0" in loaded.execute_command("INFO"), "the file is loaded")  # noqa: B023
                assert sum(map(int, loaded.mget(ACCOUNTS))) == 100 * len(ACCOUNTS)
                assert int(loaded.get("transfers")) >= before


def test_cluster_backup(cluster: LocalCluster, tmp_path: Path) -> None:
    command = [program("redis-cli"), "--cluster", "backup", cluster.followers()[0].redis_address, tmp_path]
    subprocess.run(command, check=True, timeout=120)
    (file,) = tmp_path.glob("*.rdb")
    subprocess.run([program("redis-check-rdb"), file], check=True)


def test_back_to_valkey_while_clients_write(cluster: LocalCluster) -> None:
    follower = cluster.followers()[0]
    rounds = 0

    def write(client: redis.Redis, number: int) -> None:
        nonlocal rounds
        commands = client.pipeline(transaction=False)
        commands.incr("counter").rpush("list", number).hset("hash", number % 5, number).zadd("zset", {number: 1})
        commands.sadd("set", number).srem("set", number - 1).set(f"short{number}", 1).delete(f"short{number - 3}")
        commands.set("lease", number, ex=3600).xadd("stream", {"n": number})
        commands.execute()
        rounds = number

    with follower.redis(protocol=2) as source, running_redis_server(server=Server.VALKEY) as server:
        source.flushall()
        source.rpush("large", *(b"%d" % number * 20 for number in range(10_000)))
        source.mset({"renamed": 1, "moved": 1})
        source.xgroup_create("stream", "readers", "0", mkstream=True)
        source.function_load("#!lua name=kept\nredis.register_function('kept', function() return 7 end)")
        with going_back(follower.redis_address, server.port):
            with writing(cluster.wait_for_leader(), write):
                wait_until(lambda: rounds > 20, "clients have written")
            source.rename("renamed", "new name")
            source.move("moved", 3)
            source.set("last", 1)
            wait_until(lambda: server.client().exists("last"), "the stream was copied for the last time")
            source.xreadgroup("readers", "ann", {"stream": ">"}, count=2)
        with redis.Redis(port=server.port, protocol=2) as target:
            assert target.fcall("kept", 0) == 7
            assert 3000 < target.ttl("lease") < 3700
            for client in (source, target):
                client.persist("lease")
            for database in (0, 3):
                names = sorted(itertools.chain(*scan(source, database)))
                assert sorted(itertools.chain(*scan(target, database))) == names
                pairs = zip(names, read(source, database, names), read(target, database, names), strict=True)
                assert [name for name, one, other in pairs if difference(one, other)] == []


def test_compare_finds_differences_and_deletes_only_leftovers(cluster: LocalCluster) -> None:
    node = cluster.followers()[0]

    def compare(url: str, *flags: str, code: int) -> str:
        done = elastickv("compare", url, "--redisAddress", node.redis_address, *flags)
        assert done.returncode == code, done.stderr
        return done.stdout + done.stderr

    with (
        node.redis() as ours,
        running_redis_server(server=Server.VALKEY) as server,
        redis.Redis(port=server.port) as copy,
    ):
        url, leftovers = f"redis://127.0.0.1:{server.port}", [b"user\n", b"user\0x"]
        ours.flushall()
        copy.mset(dict.fromkeys([b"user", b"stale", *leftovers], "old"))
        assert "would empty the target" in compare(url, "--cleanUp", code=1)

        ours.mset({"user": "old", "stale": "new"})
        ours.set("later", 1, ex=1000)
        copy.set("later", 1, ex=1005)
        copy.set("expiring", 1, ex=9)  # it has just expired in the cluster
        said = compare(url, "--cleanUp", code=1)
        assert "nothing was cleaned up" in said
        assert [said.count(what) for what in ("has another value", "exists only", "expiry time")] == [1, 2, 0]

        copy.set("stale", "new")
        assert "has another expiry time" in compare(url, "--expirySlack", "1s", code=1)
        assert copy.exists(*leftovers) == 2
        assert "a node of Elastickv" in compare(f"redis://{node.redis_address}", "--cleanUp", code=1)
        assert "3 of 3 compared values are equal" in compare(url, "--cleanUp", code=0)
        assert sorted(copy.keys()) == [b"later", b"stale", b"user"]
