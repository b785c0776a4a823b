"""Clients of Redis Sentinel and Redis Cluster find the leader on every node of a cluster."""

import asyncio
from collections.abc import AsyncIterator

import pytest

from elastickv.config import RedisSettings
from elastickv.redis_api.cluster import topology
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.resp import ErrorLine, decode
from tests.kit.clients.socket_client import SocketClient
from tests.kit.clusters.redis_cluster import RedisCluster
from tests.kit.eventually import eventually

ALL = ("n1", "n2", "n3")
SLOTS = "CLUSTER SLOTS"
ADDRESS = "SENTINEL GET-MASTER-ADDR-BY-NAME mymaster"


async def started(settings: RedisSettings) -> RedisCluster:
    cluster = RedisCluster(settings, request_timeout=60)
    await cluster.start()
    return cluster


@pytest.fixture
async def cluster() -> AsyncIterator[RedisCluster]:
    cluster = await started(RedisSettings(cluster_enabled=True))
    yield cluster
    await cluster.stop()


async def ask(cluster: RedisCluster, name: str, command: str) -> object:
    client = DirectClient(cluster.nodes[name])
    return decode(client.send(command) or await client.later())


def address(cluster: RedisCluster, name: str) -> list[bytes]:
    return [b"127.0.0.1", b"%d" % cluster.ports[name]]


def fields(flat: object) -> dict[bytes, bytes]:
    assert isinstance(flat, list)
    return dict(zip(flat[::2], flat[1::2], strict=True))


@pytest.mark.parametrize("leader", ALL)
async def test_every_node_knows_the_leader(cluster: RedisCluster, leader: str) -> None:
    cluster.lead(leader)
    for name in ALL:
        assert await ask(cluster, name, ADDRESS) == address(cluster, leader)
        master = fields(await ask(cluster, name, "SENTINEL MASTER mymaster"))
        assert [master[b"ip"], master[b"port"]] == address(cluster, leader)
        assert (master[b"flags"], master[b"num-slaves"], master[b"quorum"]) == (b"master", b"2", b"2")
        replicas = await ask(cluster, name, "SENTINEL REPLICAS mymaster")
        assert isinstance(replicas, list)
        assert {int(fields(one)[b"port"]) for one in replicas} == {cluster.ports[one] for one in ALL if one != leader}
        sentinels = await ask(cluster, name, "SENTINEL SENTINELS mymaster")
        assert isinstance(sentinels, list)
        assert {int(fields(one)[b"port"]) for one in sentinels} == {cluster.ports[one] for one in ALL if one != name}

        slots = await ask(cluster, name, SLOTS)
        assert isinstance(slots, list)
        [[first, last, master_node, *replica_nodes]] = slots
        assert (first, last, master_node[1]) == (0, 16383, cluster.ports[leader])
        assert {one[1] for one in replica_nodes} == {cluster.ports[one] for one in ALL if one != leader}
        assert (
            master_node[2] == await ask(cluster, leader, "CLUSTER MYID") == await ask(cluster, leader, "SENTINEL MYID")
        )


async def test_a_client_that_asks_during_an_election_gets_the_new_leader(cluster: RedisCluster) -> None:
    cluster.lead(None)
    async with cluster.client("n2") as client, cluster.client("n3") as other:
        client.send(ADDRESS)
        other.send(ADDRESS)
        assert await client.silent()
        cluster.lead("n3")
        expected = f"*2 $9 127.0.0.1 ${len(str(cluster.ports['n3']))} {cluster.ports['n3']}"
        await client.expect(expected)
        await other.expect(expected)


async def test_without_a_leader_the_client_asks_another_node(
    cluster: RedisCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(topology, "ELECTION_SECONDS", 0.01)
    cluster.lead(None)
    async with cluster.client("n2") as client:
        await client.ask(ADDRESS, "*-1")
        await client.ask("SENTINEL MASTERS", "*0")
        client.send("SENTINEL MASTER mymaster", SLOTS)
        for _ in range(2):
            assert (await client.reader.readline()).startswith(b"-CLUSTERDOWN ")


async def subscribe(client: SocketClient, *channels: str) -> None:
    client.send(*(f"SUBSCRIBE {channel}" for channel in channels))
    for number, channel in enumerate(channels, 1):
        await client.expect(f"*3 $9 subscribe ${len(channel)} {channel} :{number}")


async def test_subscribers_of_every_node_learn_of_a_new_leader(cluster: RedisCluster) -> None:
    async with cluster.client("n1") as client, cluster.client("n2") as other:
        for one in client, other:
            await subscribe(one, "+switch-master")
        for before, after in (("n1", "n3"), ("n3", "n2")):
            cluster.lead(None)
            cluster.lead(after)
            message = b" ".join([b"mymaster", *address(cluster, before), *address(cluster, after)])
            wire = b"*3\r\n$7\r\nmessage\r\n$14\r\n+switch-master\r\n$%d\r\n%b\r\n" % (len(message), message)
            for one in client, other:
                await one.expect_only(wire)


async def test_a_stopped_node_is_down_until_it_is_back(cluster: RedisCluster) -> None:
    port = cluster.ports["n3"]
    id = await ask(cluster, "n3", "SENTINEL MYID")
    assert isinstance(id, bytes)
    master = f"@ mymaster 127.0.0.1 {cluster.ports['n1']}"
    messages = [
        f"slave 127.0.0.1:{port} 127.0.0.1 {port} {master}",
        f"sentinel {id.decode()} 127.0.0.1 {port} {master}",
    ]

    async def expect_messages(client: SocketClient, channel: str) -> None:
        for message in messages:
            expected = f"*3 $7 message $6 {channel}".replace(" ", "\r\n") + f"\r\n${len(message)}\r\n{message}\r\n"
            async with asyncio.timeout(30):
                assert await client.reader.readexactly(len(expected)) == expected.encode()

    async with cluster.client("n1") as client:
        await subscribe(client, "+sdown", "-sdown")
        await cluster.stop("n3")
        await expect_messages(client, "+sdown")

        replicas = await ask(cluster, "n1", "SENTINEL REPLICAS mymaster")
        assert isinstance(replicas, list)
        assert [int(one[b"port"]) for one in map(fields, replicas) if b"s_down" in one[b"flags"]] == [port]
        slots = await ask(cluster, "n1", SLOTS)
        assert isinstance(slots, list)
        assert len(slots[0]) == 4, "one master and one replica"
        nodes = str(await ask(cluster, "n1", "CLUSTER NODES"))
        assert nodes.count("@") == 2
        assert f":{port}@" not in nodes, "Lettuce would wait for this node"
        assert ",fail " in str(await ask(cluster, "n1", f"CLUSTER REPLICAS {slots[0][2][2].decode()}"))

        await cluster.restart("n3")
        await expect_messages(client, "-sdown")


async def test_a_majority_is_needed(cluster: RedisCluster) -> None:
    assert str(await ask(cluster, "n1", "SENTINEL CKQUORUM mymaster")).startswith("b'OK 3 usable Sentinels.")
    await cluster.stop("n2", "n3")
    client = DirectClient(cluster.nodes["n1"])
    await eventually(lambda: isinstance(decode(client.send("SENTINEL CKQUORUM mymaster")), ErrorLine))


async def test_names_of_masters() -> None:
    cluster = await started(RedisSettings(sentinel_masters=("orders", "cache-1")))
    try:
        for name in "orders", "cache-1":
            assert await ask(cluster, "n2", f"SENTINEL GET-MASTER-ADDR-BY-NAME {name}") == address(cluster, "n1")
        assert await ask(cluster, "n2", ADDRESS) is None
        masters = await ask(cluster, "n2", "SENTINEL MASTERS")
        assert isinstance(masters, list)
        assert [fields(one)[b"name"] for one in masters] == [b"orders", b"cache-1"]
        async with cluster.client("n2") as client:
            await subscribe(client, "+switch-master")
            cluster.lead("n3")
            for announced in b"orders", b"cache-1":
                await asyncio.wait_for(client.reader.readuntil(announced + b" 127.0.0.1 "), 5)
    finally:
        await cluster.stop()


async def test_users_must_authenticate_to_find_the_leader() -> None:
    cluster = await started(RedisSettings(require_pass="secret", cluster_enabled=True))
    try:
        client = DirectClient(cluster.nodes["n1"])
        assert client.send(ADDRESS, SLOTS).count(b"-NOAUTH ") == 2
        assert client.send("AUTH secret") == b"+OK\r\n"
        assert client.send("ACL SETUSER app on >app +@all -@admin -@dangerous &+switch-master") == b"+OK\r\n"
        assert client.send("AUTH app app") == b"+OK\r\n"
        assert decode(client.send(ADDRESS)) == address(cluster, "n1")
        assert isinstance(decode(client.send(SLOTS)), list)
    finally:
        await cluster.stop()


async def test_without_cluster_mode_redis_cluster_is_refused() -> None:
    cluster = await started(RedisSettings())
    try:
        for command in (SLOTS, "CLUSTER INFO", "ASKING", "CLUSTER MEET a 1"):
            assert await ask(cluster, "n2", command) == ErrorLine(b"ERR This instance has cluster support disabled")
        assert [await ask(cluster, "n2", one) for one in ("READONLY", "READWRITE", "CLUSTER KEYSLOT 1")] == [
            b"OK",
            b"OK",
            9842,
        ]
    finally:
        await cluster.stop()


async def test_keys_of_slots(cluster: RedisCluster) -> None:
    client = DirectClient(cluster.nodes["n1"])
    client.send("MSET {a}1 x {a}2 x b x")
    slot = int(client.send("CLUSTER KEYSLOT a")[1:])
    assert client.send(f"CLUSTER COUNTKEYSINSLOT {slot}") == b":2\r\n"
    assert decode(client.send(f"CLUSTER GETKEYSINSLOT {slot} 9")) == [b"{a}1", b"{a}2"]
    assert decode(client.send(f"CLUSTER GETKEYSINSLOT {slot} 1")) == [b"{a}1"]
    async with cluster.client("n2") as other:
        await other.ask(f"CLUSTER COUNTKEYSINSLOT {slot}", ":2")
    assert b"Raft manages" in client.send("CLUSTER MEET 127.0.0.1 6379")


@pytest.mark.parametrize("command", [SLOTS, ADDRESS, "CLUSTER NODES", "ROLE", "INFO", "WAIT 0 0", "WAITAOF 0 0 0"])
async def test_no_command_builds_the_status_for_operators(cluster: RedisCluster, command: str) -> None:
    control = cluster.nodes["n1"].server.state.control
    client = DirectClient(cluster.nodes["n1"])
    reports_before = control.reports
    client.send("MULTI" if command.startswith("WAIT") else "PING")
    assert not isinstance(decode(client.send(command)), ErrorLine)
    client.send("EXEC" if command.startswith("WAIT") else "PING")
    assert control.reports == reports_before
