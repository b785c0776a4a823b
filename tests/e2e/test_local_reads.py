"""Followers answer reads themselves, with the same replies as the leader."""

import subprocess
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path
from typing import Any

import pytest
import redis

from tests.bench.redisson_locks import PROGRAM, java_command
from tests.e2e.conftest import ClusterFactory
from tests.kit.clients import dynamo_client
from tests.kit.clusters.local_cluster import FAULTY_MACHINE, LocalCluster, Node
from tests.kit.eventually import wait_until
from tests.kit.tools import QUICK_JAVA

WRITES: tuple[tuple[Any, ...], ...] = (
    ("SET", "s", "value"),
    ("SET", "expires", "soon", "PX", "1000000"),
    ("SETBIT", "bits", "7", "1"),
    ("HSET", "h", "f", "1", "g", "2"),
    ("HSETEX", "timed", "EX", "1000", "FIELDS", "600", *range(1200)),
    ("RPUSH", "l", *range(600)),
    ("SADD", "set", *range(300)),
    ("SADD", "set2", *range(200, 400)),
    ("ZADD", "z", *(word for number in range(700) for word in (number, f"m{number}"))),
    ("GEOADD", "geo", "13.36", "38.11", "Palermo", "15.08", "37.50", "Catania"),
    ("XADD", "x", "1-1", "f", "v"),
    ("PFADD", "hll", "a", "b"),
)
READS: tuple[tuple[Any, ...], ...] = (
    ("GET", "s"), ("MGET", "s", "none", "expires"), ("STRLEN", "s"), ("GETRANGE", "s", "1", "3"),
    ("EXISTS", "s", "l", "none"),
    ("TYPE", "z"), ("EXPIRETIME", "expires"), ("GETBIT", "bits", "7"), ("BITCOUNT", "bits"), ("BITPOS", "bits", "1"),
    ("HGET", "h", "f"), ("HMGET", "h", "f", "none"), ("HGETALL", "h"), ("HLEN", "h"), ("HSCAN", "h", "0"),
    ("HLEN", "timed"), ("HGET", "timed", "4"), ("HPEXPIRETIME", "timed", "FIELDS", "2", "4", "5"),
    ("LRANGE", "l", "0", "-1"), ("LINDEX", "l", "300"), ("LLEN", "l"), ("LPOS", "l", "500"),
    ("SISMEMBER", "set", "5"), ("SMISMEMBER", "set", "5", "x"), ("SCARD", "set"), ("SINTERCARD", "2", "set", "set2"),
    ("ZRANGE", "z", "0", "-1", "WITHSCORES"), ("ZSCORE", "z", "m5"), ("ZRANK", "z", "m650"),
    ("ZCOUNT", "z", "5", "(10"),
    ("ZRANGEBYSCORE", "z", "(10", "20"), ("ZREVRANGE", "z", "0", "5"), ("ZMSCORE", "z", "m1", "none"),
    ("GEOPOS", "geo", "Palermo"), ("GEODIST", "geo", "Palermo", "Catania"), ("XRANGE", "x", "-", "+"), ("XLEN", "x"),
    ("PFCOUNT", "hll"), ("DUMP", "s"), ("SORT_RO", "l", "LIMIT", "0", "3", "DESC"), ("LCS", "s", "expires"),
)  # fmt: skip


@pytest.fixture(scope="module")
def cluster(make_shared_cluster: ClusterFactory) -> LocalCluster:
    return make_shared_cluster(3)


@pytest.fixture
def nodes(cluster: LocalCluster) -> Iterator[tuple[redis.Redis, redis.Redis]]:
    """Clients of the leader and of a follower."""
    leader = cluster.wait_for_leader()
    follower = next(node for node in cluster.nodes if node is not leader)
    with connect(leader) as at_leader, connect(follower) as at_follower:
        at_leader.flushall()
        yield at_leader, at_follower


def connect(node: Node) -> redis.Redis:
    return node.redis(retry=None, protocol=3)


def run(client: Any, words: tuple[Any, ...]) -> Any:
    return client.execute_command(*words)


def gets(client: redis.Redis) -> int:
    """How many GET commands this node has executed."""
    statistics: Any = client.info("commandstats")
    return int(statistics.get("cmdstat_get", {}).get("calls", 0))


def until_none_is_forwarded(reads: Callable[[], bool]) -> None:
    """Repeat reads until they report that the leader got none of them.

    If a node stalls for 0.2 s, the follower forwards reads for a second. The replies must be right then, too."""
    wait_until(reads, "the follower answers all reads itself", 120)


def test_a_follower_answers_reads_as_the_leader_does(nodes: tuple[redis.Redis, redis.Redis]) -> None:
    leader, follower = nodes
    for write in WRITES:
        run(leader, write)

    def reads() -> bool:
        before = gets(leader)
        for read in READS:
            assert run(follower, read) == run(leader, read), read
        return gets(leader) == before + 1  # only the one that was sent there

    until_none_is_forwarded(reads)
    with pytest.raises(redis.ResponseError, match="WRONGTYPE"):
        follower.get("l")


def test_a_follower_shows_each_acknowledged_write(nodes: tuple[redis.Redis, redis.Redis]) -> None:
    leader, follower = nodes

    def reads() -> bool:
        before = gets(leader)
        for number in range(100):
            leader.set("counter", number)
            assert follower.get("counter") == b"%d" % number
        return gets(leader) == before

    until_none_is_forwarded(reads)


def test_a_follower_answers_a_restricted_user_by_the_newest_rules(
    cluster: LocalCluster, nodes: tuple[redis.Redis, redis.Redis]
) -> None:
    leader, follower = nodes
    leader.set("shop:k", "v")
    run(leader, ("ACL", "SETUSER", "shop", "on", ">secret", "~shop:*", "+get", "+ping"))

    def reads() -> bool:
        before = gets(leader)
        for taken, given in [("-get", "+get"), ("resetkeys", "~shop:*")] * 10:
            assert follower.get("shop:k") == b"v"
            if gets(leader) != before:  # only after a read of its own does the follower know of new permissions
                return False
            assert shop.get("shop:k") == b"v"
            run(leader, ("ACL", "SETUSER", "shop", taken))
            with pytest.raises(redis.exceptions.NoPermissionError):
                shop.get("shop:k")
            run(leader, ("ACL", "SETUSER", "shop", given))
        return gets(leader) == before

    with cluster.followers()[0].redis(username="shop", password="secret", retry=None) as shop:
        until_none_is_forwarded(reads)
    leader.acl_deluser("shop")


def test_reads_follow_flushed_and_swapped_databases(
    cluster: LocalCluster, nodes: tuple[redis.Redis, redis.Redis]
) -> None:
    leader, follower = nodes
    leader.set("k", "zero")
    assert follower.get("k") == b"zero"
    leader.swapdb(0, 1)
    assert follower.get("k") is None
    leader.set("k", "new")
    assert follower.get("k") == b"new"
    leader.flushdb()
    assert follower.get("k") is None
    leader.swapdb(0, 1)
    assert follower.get("k") == b"zero"


def test_a_key_that_has_expired_at_the_leader_has_expired_at_a_follower(nodes: tuple[redis.Redis, redis.Redis]) -> None:
    leader, follower = nodes
    for _ in range(20):
        leader.set("k", "v", px=20)
        while leader.get("k") is not None:
            time.sleep(0.002)
        assert follower.get("k") is None


def test_a_field_that_has_expired_at_the_leader_is_gone_at_a_follower(nodes: tuple[redis.Redis, redis.Redis]) -> None:
    leader, follower = nodes
    leader.hset("h", "lasting", "v")
    for _ in range(10):
        follower.hsetex("h", "field", "v", px=20)
        while leader.hexists("h", "field"):
            time.sleep(0.002)
        assert follower.pipeline(transaction=False).hlen("h").hget("h", "field").execute() == [1, None]


@pytest.mark.slow
@pytest.mark.timeout(900)  # Maven may have to download the library
def test_the_native_map_cache_of_redisson_works_through_a_follower(
    cluster: LocalCluster, nodes: tuple[redis.Redis, redis.Redis], tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("JAVA_TOOL_OPTIONS", QUICK_JAVA)
    command = [*java_command(PROGRAM / "MapCache.java", tmp_path / "lib"), cluster.followers()[0].redis_address]
    nodes[0].config_set("notify-keyspace-events", "Eh")
    try:
        shown = subprocess.run(command, stdout=subprocess.PIPE, text=True, check=True).stdout
    finally:
        nodes[0].config_set("notify-keyspace-events", "")
    assert shown.splitlines() == [
        "kept 2",
        "cleared true",
        "lasting expires false",
        "put expires true",
        "all expires true",
        "cleared expires false",
        "event of cache",
        "4 {all=3, cleared=4, lasting=1, put=2}",
    ]


def test_a_follower_does_not_miss_a_key_whose_renewal_is_not_committed_yet(make_cluster: ClusterFactory) -> None:
    """The disks are so slow that the deadline passes between the execution of the renewal and its commit."""
    cluster = make_cluster(2, environment={"PYTHONPATH": str(FAULTY_MACHINE), "SLOW_SYNC": "0.2"})
    leader = cluster.wait_for_leader()
    with connect(leader) as owner, connect(cluster.followers()[0]) as watcher, ThreadPoolExecutor(1) as pool:
        renewals = 0
        for _ in range(20):
            owner.set("lock", "mine", px=1000)
            time.sleep(max(0, owner.pttl("lock") - 100) / 1000)
            renewed = pool.submit(owner.pexpire, "lock", 60_000)
            seen = set()
            while not wait([renewed], 0.005).done:
                seen |= {watcher.get("lock"), *watcher.mget("lock", "lock")}
            if renewed.result() and seen:  # otherwise this machine was too slow
                assert seen == {b"mine"}
                renewals += 1
            if renewals == 2:
                break
        assert renewals == 2


def test_commands_for_a_node_that_has_not_joined_yet_do_not_change_its_later_replies(
    make_cluster: ClusterFactory,
) -> None:
    cluster = make_cluster(3, started=False)
    first, second, late = cluster.nodes
    late.start()
    cluster.wait_until(lambda: late.http("/livez")[0] == 200, "the node runs")
    with connect(late) as client:
        client.info()
        client.memory_stats()
        first.start()
        second.start()
        cluster.wait_until_ready()
        with connect(first) as writer:
            writer.mset({f"k{number}": number for number in range(50)})
        assert [client.get(f"k{number}") for number in range(50)] == [b"%d" % number for number in range(50)]


def test_pipelines_with_writes_and_reads_keep_their_order(nodes: tuple[redis.Redis, redis.Redis]) -> None:
    _, follower = nodes
    pipeline = follower.pipeline(transaction=False)
    for number in range(200):
        pipeline.set("k", number)
        pipeline.get("k")
    assert pipeline.execute() == [reply for number in range(200) for reply in (True, b"%d" % number)]


@pytest.mark.parametrize(("name", "value"), [("maxmemory-policy", "allkeys-lru"), ("notify-keyspace-events", "Em")])
def test_the_leader_gets_the_reads_that_it_must_know_of(
    nodes: tuple[redis.Redis, redis.Redis], name: str, value: str
) -> None:
    leader, follower = nodes
    settings: Any = leader.config_get(name)
    leader.config_set(name, value)
    try:
        before = gets(leader)
        follower.get("k")
        assert gets(leader) == before + 1
    finally:
        leader.config_set(name, settings[name])


# DynamoDB

PARTITION: dict[str, Any] = {
    "KeyConditionExpression": "p = :p",
    "ExpressionAttributeValues": {":p": {"S": "a"}},
}


@pytest.fixture
def dynamodb(cluster: LocalCluster) -> Iterator[tuple[Any, Any]]:
    """Clients of the leader and of a follower. There is a table "items"."""
    leader = cluster.wait_for_leader()
    follower = next(node for node in cluster.nodes if node is not leader)
    at_leader, at_follower = (dynamo_client.client(f"http://{node.dynamo_address}") for node in (leader, follower))
    create_table(at_leader, "p", "s")
    yield at_leader, at_follower
    at_leader.delete_table(TableName="items")


def create_table(client: Any, *keys: str) -> None:
    client.create_table(
        TableName="items",
        AttributeDefinitions=[{"AttributeName": key, "AttributeType": "S"} for key in keys],
        KeySchema=[{"AttributeName": key, "KeyType": kind} for key, kind in zip(keys, ("HASH", "RANGE"), strict=False)],
        BillingMode="PAY_PER_REQUEST",
    )


def item(s: str, **attributes: Any) -> dict[str, Any]:
    return {"p": {"S": "a"}, "s": {"S": s}, **attributes}


def requests_of(cluster: LocalCluster) -> list[str]:
    """The metrics of the leader's DynamoDB operations."""
    lines = cluster.wait_for_leader().http("/metrics")[1].splitlines()
    return [line for line in lines if line.startswith("elastickv_dynamodb_requests_total{")]


def test_a_follower_answers_dynamodb_reads_as_the_leader_does(cluster: LocalCluster, dynamodb: tuple[Any, Any]) -> None:
    leader, follower = dynamodb
    for number in range(30):
        leader.put_item(TableName="items", Item=item(f"{number:02}", n={"N": str(number)}))
    reads: tuple[tuple[str, dict[str, Any]], ...] = (
        ("get_item", {"TableName": "items", "Key": item("07")}),
        ("get_item", {"TableName": "items", "Key": item("none")}),
        ("get_item", {"TableName": "items", "Key": item("07"), "ProjectionExpression": "n"}),
        ("batch_get_item", {"RequestItems": {"items": {"Keys": [item("01"), item("02")]}}}),
        ("transact_get_items", {"TransactItems": [{"Get": {"TableName": "items", "Key": item("03")}}]}),
        ("query", {"TableName": "items", **PARTITION, "Limit": 10}),
        ("query", {"TableName": "items", **PARTITION, "ScanIndexForward": False, "ReturnConsumedCapacity": "TOTAL"}),
        ("scan", {"TableName": "items"}),
        ("describe_table", {"TableName": "items"}),
        ("list_tables", {}),
    )
    expected = [getattr(leader, operation)(**request) for operation, request in reads]

    def read_all() -> bool:
        before = requests_of(cluster)
        assert before
        for (operation, request), response in zip(reads, expected, strict=True):
            found = getattr(follower, operation)(**request)
            assert found | {"ResponseMetadata": None} == response | {"ResponseMetadata": None}, operation
        with pytest.raises(follower.exceptions.ResourceNotFoundException):
            follower.get_item(TableName="nothing", Key=item("1"))
        return requests_of(cluster) == before

    until_none_is_forwarded(read_all)


def test_a_follower_shows_each_acknowledged_item(dynamodb: tuple[Any, Any]) -> None:
    leader, follower = dynamodb
    for number in range(50):
        leader.put_item(TableName="items", Item=item("1", n={"N": str(number)}))
        assert follower.get_item(TableName="items", Key=item("1"))["Item"]["n"] == {"N": str(number)}
        assert follower.query(TableName="items", **PARTITION)["Items"] == [item("1", n={"N": str(number)})]


def test_a_follower_follows_changes_of_tables(dynamodb: tuple[Any, Any]) -> None:
    leader, follower = dynamodb
    leader.put_item(TableName="items", Item=item("1"))
    assert follower.scan(TableName="items")["Count"] == 1
    leader.delete_table(TableName="items")
    with pytest.raises(follower.exceptions.ResourceNotFoundException):
        follower.scan(TableName="items")
    create_table(leader, "s")
    assert follower.scan(TableName="items")["Count"] == 0
    leader.put_item(TableName="items", Item=item("1"))
    assert follower.get_item(TableName="items", Key={"s": {"S": "1"}})["Item"] == item("1")


def test_an_item_that_has_expired_at_the_leader_has_expired_at_a_follower(dynamodb: tuple[Any, Any]) -> None:
    leader, follower = dynamodb
    leader.update_time_to_live(TableName="items", TimeToLiveSpecification={"Enabled": True, "AttributeName": "ttl"})
    leader.put_item(TableName="items", Item=item("1", ttl={"N": str(int(time.time()) - 10)}))
    while "Item" in leader.get_item(TableName="items", Key=item("1")):
        time.sleep(0.002)
    assert "Item" not in follower.get_item(TableName="items", Key=item("1"))
