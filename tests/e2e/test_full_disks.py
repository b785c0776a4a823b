"""Nodes whose disks are really full. The disks are small and mounted for each test."""

import re
import time
from contextlib import suppress

import pytest
import redis
from botocore.exceptions import ClientError

from elastickv.admin.client import AdminError
from tests.e2e.conftest import ClusterFactory
from tests.kit.clients.dynamo_client import client as dynamodb
from tests.kit.clients.load import Load
from tests.kit.clients.programs import redis_cli
from tests.kit.clusters.damage import flush
from tests.kit.forks import elastickv
from tests.kit.noise import incompressible
from tests.kit.small_disk import mounted

MEBIBYTES = 96


def test_a_single_node_serves_reads_while_its_disk_is_full(make_cluster: ClusterFactory) -> None:
    cluster = make_cluster(1, started=False, steady=False)  # a write that the log cannot store waits for its timeout
    node = cluster["n1"]

    def say(*words: str) -> str:
        return redis_cli(node.ip, 6379, *words)

    with mounted(node.data_dir, MEBIBYTES) as disk:
        cluster.start()
        cluster.wait_until_ready()
        assert say("SET", "before", "1") == "OK"

        disk.fill(leave_bytes=4 << 20)
        cluster.wait_until(lambda: "disk full" in node.status()["problem"], "the node notices")
        for words in (("SET", "during", "1"), ("INCR", "before")):
            reply = say(*words)
            assert reply.startswith("ERR "), reply
            assert "disk full" in reply, reply
        assert say("GET", "before") == "1"
        assert say("DEL", "before") == "1", "what removes data may use the reserve"
        assert re.search(r"^elastickv_storage_disk_full\{.*\} 1\.0$", node.http("/metrics")[1], re.MULTILINE)

        disk.empty()
        cluster.wait_until(lambda: say("SET", "after", "1") == "OK", "writes are taken again")

        # Now no space at all is left, so the log cannot store this entry, which is larger than its free pages.
        disk.fill()
        with node.redis(retry=None) as client, pytest.raises(redis.ResponseError, match=r"disk full|outcome unknown"):
            client.set("blocked", b"x" * (8 << 20))
        assert say("GET", "after") == "1"
        disk.empty()
        cluster.wait_until(lambda: say("SET", "again", "1") == "OK", "writes are taken again")

        node.kill()
        node.start()
        cluster.wait_until_ready()
        assert [say("GET", key) for key in ("before", "during", "after", "again")] == ["", "", "1", "1"]
        cluster.kill()


@pytest.mark.parametrize(("mebibytes", "value_bytes"), [(MEBIBYTES, 64 << 10), (3 * MEBIBYTES, 256 << 10)])
def test_data_can_be_deleted_while_the_disk_is_full(
    make_cluster: ClusterFactory, mebibytes: int, value_bytes: int
) -> None:
    """After that, the node accepts as much data as before, without a restart."""
    cluster = make_cluster(1, started=False)
    node = cluster["n1"]

    def fill(client: redis.Redis) -> int:
        """Write until the node has refused data twenty times after a flush, which may free space of the log."""
        count = refusals = 0
        while refusals < 20:
            try:
                client.set(f"k{count}", incompressible(value_bytes, count))
            except redis.ResponseError as error:
                if "disk full" not in str(error):
                    raise
                if not refusals:
                    with suppress(AdminError):  # a flush reports the full disk, too
                        flush(node)
                time.sleep(0.1)
                refusals += 1
            else:
                count, refusals = count + 1, 0
                assert count < (mebibytes << 20) // value_bytes, "more was taken than the disk holds"
        return count

    with mounted(node.data_dir, mebibytes), node.redis(retry=None) as client:
        cluster.start()
        cluster.wait_until_ready()
        tables = dynamodb(f"http://{node.dynamo_address}")
        tables.create_table(
            TableName="table",
            KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
            AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
            BillingMode="PAY_PER_REQUEST",
        )
        tables.put_item(TableName="table", Item={"id": {"S": "1"}})
        first = fill(client)
        assert first > 100

        # Each command of a pipeline gets its own reply.
        with client.pipeline(transaction=False) as pipeline:
            pipeline.set("new", "1").delete("k0").set("new", "1").unlink("k1")
            answers = pipeline.execute(raise_on_error=False)
        assert ["disk full" in str(answer) or answer for answer in answers] == [True, 1, True, 1]
        with pytest.raises(redis.ResponseError, match="disk full"):
            client.eval("redis.call('SET', 'new', '1')", 0)
        with pytest.raises(ClientError, match="disk full"):
            tables.put_item(TableName="table", Item={"id": {"S": "2"}})
        tables.delete_item(TableName="table", Key={"id": {"S": "1"}})
        tables.delete_table(TableName="table")
        client.flushall()

        def accepts() -> bool:
            try:
                return bool(client.set("after", "1"))
            except redis.ResponseError:
                return False

        cluster.wait_until(accepts, "data is taken again")
        cluster.wait_until(lambda: client.info("memory")["lazyfree_pending_objects"] == 0, "what was deleted is purged")
        again = fill(client)
        assert again > first * 0.7, f"{again} values fit now, {first} at first"
        cluster.kill()


def test_keys_expire_and_are_evicted_while_the_disk_is_full(make_cluster: ClusterFactory) -> None:
    cluster = make_cluster(1, started=False)
    node = cluster["n1"]
    with mounted(node.data_dir, MEBIBYTES) as disk, node.redis(retry=None) as client:
        cluster.start()
        cluster.wait_until_ready()
        client.config_set("maxmemory-policy", "allkeys-lru")
        for number in range(200):
            client.set(f"k{number}", incompressible(16384, number))
        client.set("brief", "1", ex=1000)
        flush(node)
        disk.fill(leave_bytes=12 << 20)  # half of the reserve, of which PEXPIRE may use a quarter
        cluster.wait_until(lambda: "disk full" in node.status()["problem"], "the node notices")

        client.pexpire("brief", 1)
        cluster.wait_until(lambda: client.info("stats")["expired_keys"] == 1, "the key expires")
        assert client.dbsize() == 200
        client.config_set("maxmemory", 1 << 20)
        cluster.wait_until(lambda: client.dbsize() < 70, "keys are evicted")
        cluster.wait_until(
            lambda: client.info("stats")["evicted_keys"] + client.dbsize() == 200, "every key is there or was evicted"
        )
        assert "disk full" in node.status()["problem"], "it was full all the time"
        with pytest.raises(redis.ResponseError, match="disk full"):
            client.set("new", "1")

        disk.empty()
        cluster.wait_until(lambda: node.status()["problem"] == "", "data is taken again")
        assert client.set("new", "1")
        cluster.kill()


def test_a_cluster_serves_writes_while_the_disk_of_one_node_is_full(make_cluster: ClusterFactory) -> None:
    cluster = make_cluster(3, started=False)
    node, others = cluster["n3"], [cluster["n1"], cluster["n2"]]
    with mounted(node.data_dir, MEBIBYTES) as disk:
        cluster.start_steady()
        cluster.wait_until_ready()
        leader = others[0]
        elastickv("leader", "--to=n1", "--address", node.address, check=True)
        with Load(cluster, writers=("w0",), mixed=2, pause=0.03, writer_pause=0.01, timeout=60) as load:
            load.steer("w0", others[0])
            load.wait_for_write("w0", asked_after=time.monotonic())

            # A follower's disk is full: clients notice nothing, but the status shows it.
            disk.fill()
            cluster.wait_until(lambda: node.status()["problem"] != "", "n3 notices")
            load.wait_for_write("w0", asked_after=time.monotonic() + 1)
            assert load.refused == []
            disk.empty()
            cluster.wait_until(lambda: node.status()["problem"] == "", "n3 has recovered")
            cluster.wait_until(node.ready, "n3 is ready")
            target = leader.status()["applied_index"]
            cluster.wait_until(lambda: node.status()["applied_index"] >= target, "n3 has caught up")

            # The leader's disk is full: it transfers its leadership, and only a few writes fail before that.
            elastickv("leader", "--to=n3", "--address", node.address, check=True)
            load.wait_for_write("w0", asked_after=time.monotonic())
            disk.fill(leave_bytes=4 << 20)
            cluster.wait_until(lambda: "disk full" in node.status()["problem"], "n3 notices")
            cluster.wait_for_leader(unlike=node)
            load.wait_for_write("w0", asked_after=time.monotonic())
            # A pipeline with MULTI that meets the transfer is refused, too; the client may repeat it.
            assert all("disk full" in line or "nothing was done" in line for line in load.refused)
            assert redis_cli(node.ip, 6379, "SET", "x", "1") == "OK", "its Redis API still works, through the leader"
            disk.empty()
            load.wait_for_write("w0", asked_after=time.monotonic())
        assert load.surprises == []
        assert load.hung == []
        load.findings(others[0]).assert_sound()
        # Without n1, every majority includes n3, so everything that n3 acknowledged must be on its disk.
        others[0].kill()
        node.kill()
        node.start()
        load.findings(others[1]).assert_sound()
        cluster.kill()
