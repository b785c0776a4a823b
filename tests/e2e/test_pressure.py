"""Real nodes that are full or busy. tests/e2e/pressure.py runs all kinds of load together, for half an hour."""

import re
import socket
from base64 import b64encode
from contextlib import ExitStack, suppress
from itertools import count

import pytest
import redis

from tests.formats import released
from tests.kit.clients.dynamo_client import client as dynamodb
from tests.kit.clients.resp import pipeline
from tests.kit.noise import incompressible
from tests.kit.small_disk import mounted

VALUE = "x" * 6000


def text_of(number):
    """Compression saves only a quarter of it."""
    return b64encode(incompressible(4500, number))


def errors_of(client, commands, size=50):
    """Send the commands in pipelines, and yield the texts of the errors."""
    commands = iter(commands)
    while True:
        with client.pipeline(transaction=False) as pipe:
            for _, command in zip(range(size), commands, strict=False):
                pipe.execute_command(*command)
            if not len(pipe):
                return
            yield from (str(reply) for reply in pipe.execute(raise_on_error=False) if isinstance(reply, Exception))


def fill(client):
    """Write hashes until the disk is full, and return their number."""
    numbers = count()
    error = next(errors_of(client, (("HSET", f"k{number}", "text", text_of(number), "n", 1) for number in numbers)))
    assert "disk full" in error
    return next(numbers)


def accepts_writes(client):
    with suppress(redis.ResponseError):
        return client.set("after", 1)


def test_three_nodes_that_fill_together_recover_after_deletes(make_cluster):
    cluster = make_cluster(3, started=False)
    with ExitStack() as stack:
        disks = [stack.enter_context(mounted(node.data_dir, 96, "ext4")) for node in cluster.nodes]
        stack.callback(cluster.kill)
        cluster.start()
        cluster.wait_until_ready()
        node = cluster.followers()[0]
        client, tables = stack.enter_context(node.redis(retry=None)), dynamodb(f"http://{node.ip}:8000")
        client.config_set("json-and-search", "yes")
        client.execute_command("FT.CREATE", "i", "SCHEMA", "text", "TAG", "n", "NUMERIC")
        tables.create_table(
            TableName="table",
            KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
            AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
            BillingMode="PAY_PER_REQUEST",
        )
        tables.put_item(TableName="table", Item={"id": {"S": "1"}})
        keys = [f"k{number}" for number in range(fill(client))]
        delete_and_add = "redis.call('HDEL', KEYS[1], 'n') redis.call('SET', KEYS[1] .. '+', ARGV[1])"
        for commands in (
            (("EXPIRE", key, 1000) for key in keys),
            (("PERSIST", key) for key in keys),
            (("EVAL", delete_and_add, 1, key, VALUE) for key in keys),
        ):
            assert [error for error in errors_of(client, commands) if "disk full" not in error] == []
        assert min(disk.free_bytes() for disk in disks) > 1 << 20
        with pytest.raises(redis.ResponseError, match="disk full"):
            client.expire(keys[0], 1000)

        tables.delete_item(TableName="table", Key={"id": {"S": "1"}})
        with client.pipeline() as transaction:
            assert transaction.delete(keys[0]).delete(keys[1]).execute() == [1, 1]
        assert list(errors_of(client, (("DEL", key, f"{key}+") for key in keys[: len(keys) * 3 // 4]))) == []
        cluster.wait_until(lambda: accepts_writes(client), "writes are accepted again")
        cluster.wait_until(
            lambda: not any(one.status()["problem"] for one in cluster.nodes), "no node is full", pause=0.3
        )


@pytest.mark.slow
def test_a_node_of_0_4_0_that_has_used_up_its_disk_gets_out_after_the_upgrade(make_cluster, tmp_path):
    cluster = make_cluster(1, started=False, steady=False)
    node = cluster["n1"]
    release, node.release = node.release, released.check_out(4, tmp_path / "released")
    with mounted(node.data_dir, 400) as disk, ExitStack() as stack:
        stack.callback(cluster.kill)
        (disk.path / "other").write_bytes(bytes(20 << 20))
        cluster.start()
        cluster.wait_until_ready()
        client = stack.enter_context(node.redis(retry=None))
        keys = [f"k{number}" for number in range(fill(client))]
        disk.fill(leave_bytes=2 << 20)  # how much of its reserve the node uses up depends on the machine's speed
        with suppress(redis.TimeoutError):
            next(errors_of(client, (("EXPIRE", key, 10_000 + again) for again in range(9) for key in keys)))
        assert disk.free_bytes() < 1 << 20
        with pytest.raises(redis.RedisError):
            client.flushall()

        node.kill()
        (disk.path / "other").unlink()
        node.release = release
        node.start()

        def flushes():
            with suppress(redis.RedisError):
                return client.flushall()

        cluster.wait_until(flushes, "FLUSHALL works")
        cluster.wait_until(lambda: accepts_writes(client), "writes are accepted again")


def test_long_requests_through_a_follower(make_cluster):
    """A read ends when its client has left, and DD in steps keeps its place in a pipeline."""
    cluster = make_cluster(3)
    leader, follower = cluster.wait_for_leader(), cluster.followers()[0]
    with follower.redis() as client:
        client.config_set("json-and-search", "yes")
        client.execute_command("FT.CREATE", "i", "PREFIX", 1, "k", "SCHEMA", "text", "TAG")
        assert not list(errors_of(client, (("HSET", f"k{number}", "text", number) for number in range(5000)), 500))

        aggregation = "FT.AGGREGATE i * LOAD 1 @text" + f" APPLY {'upper(' * 50}@text{')' * 50} AS text" * 120
        # A follower executes a search itself, unless its client tracks keys.
        for node, setting in ((leader, "PING"), (follower, "PING"), (follower, "CLIENT TRACKING ON")):
            with socket.create_connection((node.ip, 6379), timeout=30) as leaving:
                leaving.sendall(pipeline(setting))
                assert leaving.recv(100).startswith(b"+")
                leaving.sendall(pipeline(aggregation))
                leaving.shutdown(socket.SHUT_WR)
                assert leaving.recv(100).startswith(b"-ERR the read was cancelled")

        with client.pipeline(transaction=False) as pipe:
            replies = pipe.set("before", 1).execute_command("FT.DROPINDEX", "i", "DD").dbsize().execute()
        assert replies == [True, b"OK", 1]
    assert leader.metric("elastickv_background_writes_wait") == 0
    assert re.search(r'^elastickv_background_backlog{.*work="expiry".*} 0.0$', leader.http("/metrics")[1], re.MULTILINE)
