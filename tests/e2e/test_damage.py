"""Real nodes with damaged state files. `python -m tests.e2e.damage` tries random damage."""

import json
import os
import signal
import urllib.request
from contextlib import suppress

import pytest
import redis
from redis.backoff import NoBackoff
from redis.retry import Retry

from elastickv.admin.client import AdminClient, AdminError
from elastickv.kv.keyspace import USERS_KEY
from elastickv.pb import raftadmin_pb2 as pb
from elastickv.storage import damage
from tests.e2e.conftest import ClusterFactory
from tests.kit.clusters.damage import PAGE, flip, flush, is_sound, last_repair, restart_ended, state_of
from tests.kit.clusters.local_cluster import LocalCluster, Node
from tests.kit.forks import elastickv

PASSWORD = "only in the state"
FLAGS = ["--storageFlushInterval=60s", "--requestTimeout=60s"]
"""No node moves a record while a test damages it."""


def say(node: Node, *words: object, password: str | None = PASSWORD) -> object:
    with node.redis(password=password, socket_timeout=90, retry=Retry(NoBackoff(), 0)) as client:
        return client.execute_command(*words)


@pytest.fixture(scope="module")
def cluster(make_shared_cluster: ClusterFactory) -> LocalCluster:
    cluster = make_shared_cluster(3, extra_flags=FLAGS)
    leader = cluster.wait_for_leader()
    say(leader, "MSET", *(word for number in range(200) for word in (number, "x" * 100)), password=None)
    say(leader, "ACL", "SETUSER", "default", f">{PASSWORD}", password=None)
    cluster.wait_until(lambda: is_sound(cluster), "all nodes have the password")
    return cluster


def store(cluster: LocalCluster, node: Node, key: str, value: bytes) -> None:
    say(node, "SET", key, value)
    cluster.wait_until(lambda: is_sound(cluster), "all nodes have the value")
    flush(node)


def offer_leadership(cluster: LocalCluster, node: Node) -> bool:
    with suppress(AdminError), AdminClient(cluster.wait_for_leader().address, 10.0, node.secret) as client:
        client.change(pb.LeadershipTransferToServerRequest(id=node.id, address=node.address))
    return node.leads()


def read_until_repaired(cluster: LocalCluster, node: Node, key: str, value: bytes, before: list[object]) -> None:
    def repaired() -> bool:
        restart_ended(cluster)
        with suppress(redis.ConnectionError):
            assert say(node, "GET", key) == value
        return last_repair(node) != before

    cluster.wait_until(repaired, f"{node.id} is repaired")
    cluster.wait_until(lambda: is_sound(cluster), "all nodes have the same data", pause=0.3)
    assert say(node, "GET", key) == value


def test_a_flipped_bit_does_not_become_the_value_of_the_cluster(cluster: LocalCluster) -> None:
    node = cluster.followers()[0]
    before = last_repair(node)
    store(cluster, node, "balance", b"1000735019")
    node.stop()
    flip(node, b"1000735019")
    node.start()
    cluster.wait_until_ready()
    cluster.wait_until(lambda: offer_leadership(cluster, node), f"{node.id} leads")
    assert say(node, "INCR", "balance") == 1000735020
    cluster.wait_until(lambda: is_sound(cluster), "all nodes have the same data", pause=0.3)
    assert last_repair(node) != before
    assert [say(one, "GET", "balance") for one in cluster.nodes] == [b"1000735020"] * 3


def test_a_zeroed_page_of_the_leader_does_not_stop_the_writes(cluster: LocalCluster) -> None:
    node, value = cluster.wait_for_leader(), b"on a page that is lost"
    before = last_repair(node)
    store(cluster, node, "zeroed", value)
    file = state_of(node)
    for offset in file.find(value):
        file.zero(offset // PAGE)
    read_until_repaired(cluster, node, "zeroed", value, before)
    assert [say(one, "INCR", "writes") for one in cluster.nodes] == [1, 2, 3]


def test_a_node_is_repaired_after_the_damage_has_ended_its_process(cluster: LocalCluster) -> None:
    node = cluster.followers()[0]
    before = last_repair(node)
    store(cluster, node, "cut", b"off")
    os.truncate(state_of(node).path, 2 * PAGE)
    assert node.wait(60) == -signal.SIGBUS
    read_until_repaired(cluster, node, "cut", b"off", before)
    assert "the last process of this node has crashed" in node.log_text()


def ask_dynamodb(node: Node, operation: str, **request: object) -> object:
    """Unlike an SDK, this repeats no request."""
    headers = {"X-Amz-Target": f"DynamoDB_20120810.{operation}", "Content-Type": "application/x-amz-json-1.0"}
    body = json.dumps({"TableName": "accounts", **request}).encode()
    opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
    with opener.open(urllib.request.Request(f"http://{node.dynamo_address}/", body, headers), timeout=90) as response:
        return json.load(response)


def test_the_leader_answers_the_dynamodb_read_that_meets_the_damage(cluster: LocalCluster) -> None:
    ask_dynamodb(
        cluster.nodes[0],
        "CreateTable",
        KeySchema=[{"AttributeName": "id", "KeyType": "HASH"}],
        AttributeDefinitions=[{"AttributeName": "id", "AttributeType": "S"}],
        BillingMode="PAY_PER_REQUEST",
    )
    for node in (cluster.followers()[0], cluster.wait_for_leader()):
        before, item = last_repair(node), {"id": {"S": "1"}, "text": {"S": f"an item on {node.id}"}}
        ask_dynamodb(node, "PutItem", Item=item)
        store(cluster, node, "item", b"stored")
        flip(node, f"an item on {node.id}".encode())
        assert ask_dynamodb(node, "GetItem", Key={"id": {"S": "1"}}) == {"Item": item}
        read_until_repaired(cluster, node, "item", b"stored", before)


def test_a_node_that_starts_damaged_lets_the_leader_answer(cluster: LocalCluster) -> None:
    node, value = cluster.followers()[0], b"found at the start"
    before = last_repair(node)
    say(node, "SET", "sound", "kept", "EX", 3600)  # its deadline is a sound record between the damage and the metadata
    store(cluster, node, "start", value)
    node.stop()
    flip(node, value)
    damage.record(node.data_dir / "state", "found before the stop")
    node.start(HANGING_FILES="incoming")  # no snapshot arrives
    try:
        cluster.wait_until(lambda: "elastickv_storage_damaged" in node.http("/metrics")[1], "it listens")
        assert (say(node, "GET", "start"), say(node, "INCR", "starts")) == (value, 1)
        assert "TableNames" in str(ask_dynamodb(node, "ListTables"))
        with pytest.raises(redis.AuthenticationError):
            say(node, "GET", "start", password=None)
        assert last_repair(node) == before
    finally:
        node.kill()
        node.start()
    read_until_repaired(cluster, node, "start", value, before)


@pytest.mark.parametrize("stopped", [False, True])
def test_a_node_that_cannot_find_its_users_lets_nobody_in(cluster: LocalCluster, stopped: bool) -> None:
    node = cluster.followers()[0]
    before = last_repair(node)
    store(cluster, node, "secret", b"value")
    if stopped:
        node.stop()
    flip(node, USERS_KEY)
    restart_ended(cluster)

    def repaired() -> bool:
        if not stopped:
            offer_leadership(cluster, node)  # a new leader reads its users again
        with pytest.raises(redis.ConnectionError):  # which includes AuthenticationError
            say(node, "GET", "secret", password=None)
        return last_repair(node) != before

    cluster.wait_until(repaired, f"{node.id} is repaired")
    read_until_repaired(cluster, node, "secret", b"value", before)
    with pytest.raises(redis.AuthenticationError):
        say(node, "GET", "secret", password=None)


def test_a_single_node_keeps_its_file_until_an_operator_discards_the_damage(make_cluster: ClusterFactory) -> None:
    cluster = make_cluster(1, extra_flags=FLAGS)
    (node,) = cluster.nodes
    say(node, "MSET", "balance", "1000735019", "sound", "kept", password=None)
    say(node, "EXPIRE", "sound", 3600, password=None)  # its deadline is a sound record just before the metadata
    flush(node)
    say(node, "SET", "only in the log", "kept", password=None)
    cluster_id = node.status()["cluster_id"]
    flip(node, b"1000735019")

    def names_the_cause() -> bool:
        with suppress(AdminError):
            return "the checksum of a record does not match" in node.status()["problem"]
        return False

    with pytest.raises(AdminError, match="damaged"), AdminClient(node.address, 60.0, node.secret) as client:
        client.call(pb.DigestRequest(), pb.DigestResponse)
    cluster.wait_until(names_the_cause, "the status names the cause")
    content = state_of(node).content
    node.restart()
    cluster.wait_until(names_the_cause, "the status names the cause after a restart")
    assert not node.ready()
    assert node.stop() == 0
    assert state_of(node).content == content

    done = elastickv(
        "recover", cluster_id, "--discardDamaged", "--address", node.address, "--raftDataDir", node.data_dir
    )
    assert "damaged records that were discarded: 1" in done.stdout, done.stderr
    assert [file.read_bytes() for file in node.data_dir.glob("state/aside-*")] == [content]
    node.start()
    cluster.wait_until(lambda: is_sound(cluster), "the new cluster works", pause=0.3)
    assert say(node, "MGET", "balance", "sound", "only in the log", password=None) == [None, b"kept", b"kept"]


def test_records_that_vanish_from_a_leaf_of_the_leader_are_not_counted_anew(cluster: LocalCluster) -> None:
    node, names = cluster.followers()[0], [f"counter:{number}" for number in range(200)]
    before = last_repair(node)
    say(node, "MSET", *(word for name in names for word in (name, 2000735019)))
    store(cluster, node, "counters", b"are stored")
    node.stop()
    file = state_of(node)
    leaves = [offset // PAGE for offset in file.find(b"2000735019")]
    leaf = max((page for page in file.pages() if page in leaves), key=leaves.count)
    last_counter = max(at for at, start in enumerate(file.nodes(leaf)) if b"counter:" in file.content[start:][:40])
    lower = file.content[leaf * PAGE + 12]
    masks = [1 << bit for bit in range(1, 8) if lower >> bit & 1]
    file.flip(leaf * PAGE + 12, next(mask for mask in masks if (lower - mask - 16) // 2 <= last_counter))
    node.start()
    cluster.wait_until_ready()
    cluster.wait_until(lambda: offer_leadership(cluster, node), f"{node.id} leads")
    assert [say(node, "INCR", name) for name in names] == [2000735020] * len(names)
    cluster.wait_until(lambda: is_sound(cluster), "all nodes have the same data", pause=0.3)
    assert last_repair(node) != before
    assert [say(one, "MGET", *names) for one in cluster.nodes] == [[b"2000735020"] * len(names)] * 3
