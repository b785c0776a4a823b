"""SENTINEL has the replies of a real sentinel, and CLUSTER those of a real server in cluster mode.

Both have one master and one replica. Addresses, IDs and times differ, so only the form of most replies is compared: the
names of all fields in their order, and the types of the values.
"""

import random
import re
from collections.abc import AsyncIterator, Iterator
from contextlib import ExitStack, closing

import pytest

from elastickv.config import RedisSettings
from elastickv.observability.status import MemberStatus
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.socket_client import BlockingClient
from tests.kit.clusters.redis_cluster import RAFT, RedisCluster
from tests.kit.eventually import eventually, wait_until
from tests.kit.ports import free_port
from tests.kit.references.redis_server import running_redis_server

SENTINEL = """
    MASTERS|MASTER mymaster|MASTER x|SLAVES mymaster|SLAVES x|REPLICAS mymaster|REPLICAS x|SENTINELS mymaster
    SENTINELS x|GET-MASTER-ADDR-BY-NAME mymaster|GET-MASTER-ADDR-BY-NAME x|MYID
    PRIMARIES|PRIMARY mymaster|PRIMARY x|GET-PRIMARY-ADDR-BY-NAME mymaster|GET-PRIMARY-ADDR-BY-NAME x
    CKQUORUM mymaster|CKQUORUM x|FOO|MASTER|MYID x
"""
CLUSTER = """
    SLOTS|SHARDS|NODES|INFO|MYID|REPLICAS x|REPLICAS|KEYSLOT|COUNTKEYSINSLOT 0|COUNTKEYSINSLOT -1|COUNTKEYSINSLOT 16384
    COUNTKEYSINSLOT x|GETKEYSINSLOT 0 10|GETKEYSINSLOT 0 -1|GETKEYSINSLOT -1 0|GETKEYSINSLOT 0 x|SLOTS x|FOO
"""
AT_ONCE = ("--repl-diskless-sync-delay", "0")


def commands(container: str, arguments: str) -> list[bytes]:
    return [
        f"{container} {one.strip()}".encode()
        for line in arguments.split("\n")
        for one in line.split("|")
        if one.strip()
    ]


def form(reply: bytes) -> bytes:
    """Replace IDs, addresses, numbers and the lengths of strings, and remove the counters of each type of message."""
    reply = re.sub(rb"cluster_stats_messages_[a-z]+_(sent|received):\d+\r\n", b"", reply)
    reply = re.sub(rb"[0-9a-f]{40}", b"ID", reply)
    reply = re.sub(rb"127\.0\.0\.1(:\d+)?(@\d+)?", b"ADDRESS", reply)
    reply = re.sub(rb"(?m)^[$=]\d+\r\n", b"", reply)
    reply = re.sub(rb"(?m)(?<![*%~\d])\d+", b"N", reply)
    # The lines of CLUSTER NODES have any order.
    return b"\n".join(sorted(reply.replace(b"txt:", b"txt:\n").split(b"\n"))) if b" myself," in reply else reply


def wait_for(client: BlockingClient, command: bytes, expected: bytes) -> None:
    wait_until(lambda: re.search(expected, client.one(*command.split()), re.DOTALL), f"{command} has {expected}")


@pytest.fixture(scope="module")
def sentinel(tmp_path_factory: pytest.TempPathFactory) -> Iterator[BlockingClient]:
    """One of two sentinels, which knows the other one, the master and its replica."""
    directory = tmp_path_factory.mktemp("sentinels")
    with ExitStack() as stack:
        master = stack.enter_context(running_redis_server(*AT_ONCE))
        replica = stack.enter_context(running_redis_server("--replicaof", "127.0.0.1", str(master.port)))
        # What a sentinel misses at its start, it learns ten seconds later.
        wait_for(stack.enter_context(closing(BlockingClient(replica.port))), b"ROLE", b"connected")
        for number in range(2):
            file = directory / f"{number}.conf"
            file.write_text(f"sentinel monitor mymaster 127.0.0.1 {master.port} 2\n")
            one = stack.enter_context(running_redis_server(sentinel=file))
        client = stack.enter_context(closing(BlockingClient(one.port)))
        wait_for(client, b"SENTINEL MASTER mymaster", rb"num-slaves\r\n\$1\r\n1.*num-other-sentinels\r\n\$1\r\n1")
        wait_for(client, b"SENTINEL REPLICAS mymaster", rb"flags\r\n\$5\r\nslave\r\n.*master-link-status\r\n\$2\r\nok")
        wait_for(client, b"SENTINEL SENTINELS mymaster", rb"flags\r\n\$8\r\nsentinel\r\n")
        wait_for(client, b"SENTINEL CKQUORUM mymaster", rb"^\+OK 2")
        yield client


@pytest.fixture(scope="module")
def server(tmp_path_factory: pytest.TempPathFactory) -> Iterator[BlockingClient]:
    """A master in cluster mode that has all slots and a replica."""
    with ExitStack() as stack:
        options = [("--cluster-enabled", "yes", "--cluster-port", str(free_port())) for _ in range(2)]
        master, replica = (stack.enter_context(running_redis_server(*one, *AT_ONCE)) for one in options)
        client = stack.enter_context(closing(BlockingClient(master.port)))
        other = stack.enter_context(closing(BlockingClient(replica.port)))
        client.one(b"CLUSTER", b"ADDSLOTSRANGE", b"0", b"16383")
        other.one(b"CLUSTER", b"MEET", b"127.0.0.1", b"%d" % master.port, options[0][-1].encode())
        wait_for(other, b"CLUSTER INFO", b"cluster_state:ok")
        other.one(b"CLUSTER", b"REPLICATE", client.one(b"CLUSTER", b"MYID")[5:45])
        wait_for(client, b"CLUSTER NODES", b"slave.*connected")
        wait_for(client, b"CLUSTER SHARDS", b"online.*online")
        wait_for(client, b"CLUSTER INFO", b"cluster_state:ok")
        yield client


@pytest.fixture
async def ours() -> AsyncIterator[DirectClient]:
    """A client of the leader of two nodes."""
    cluster = RedisCluster(RedisSettings(cluster_enabled=True))
    await cluster.stop("n3")
    cluster.link("connect", "n1")
    members = tuple(MemberStatus(name, RAFT[name], True, name, name == "n1") for name in ("n1", "n2"))
    for node in cluster.nodes.values():
        node.control.become(members=members)
        await node.server.start()
    await eventually(lambda: len(cluster.nodes["n1"].server.state.pubsub.links) == 1)
    yield DirectClient(cluster.nodes["n1"])
    await cluster.stop()


@pytest.mark.parametrize("protocol", [2, 3])
@pytest.mark.parametrize("command", commands("SENTINEL", SENTINEL))
async def test_sentinel(ours: DirectClient, sentinel: BlockingClient, protocol: int, command: bytes) -> None:
    sentinel.one(b"HELLO", b"%d" % protocol)
    ours.send(f"HELLO {protocol}")
    assert form(ours.send(command)) == form(sentinel.one(*command.split()))


@pytest.mark.parametrize("protocol", [2, 3])
@pytest.mark.parametrize("command", [*commands("CLUSTER", CLUSTER), b"READONLY", b"READWRITE", b"ASKING", b"ASKING x"])
async def test_cluster(ours: DirectClient, server: BlockingClient, protocol: int, command: bytes) -> None:
    server.one(b"HELLO", b"%d" % protocol)
    ours.send(f"HELLO {protocol}")
    theirs = form(server.one(*command.split()))
    if command == b"CLUSTER SHARDS":
        # The shard has no `id` here, because go-redis refuses fields that it does not know.
        theirs = theirs.removesuffix(b"id\r\nID\r\n").replace(b"*6\r\nslots", b"*4\r\nslots").replace(b"%3", b"%2")
    assert form(ours.send(command)) == theirs


async def test_slots_of_keys(ours: DirectClient, server: BlockingClient) -> None:
    rng = random.Random(1)
    for _ in range(500):
        key = bytes(rng.choices(b"{}{}ab\0\xff", k=rng.randrange(12)))
        assert ours.ask("CLUSTER", "KEYSLOT", key) == server.one(b"CLUSTER", b"KEYSLOT", key), key
