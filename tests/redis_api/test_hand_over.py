"""An element that is pushed while BLPOP or BRPOP waits for it is passed on without a log entry."""

import random

import pytest

from elastickv.errors import Fault, KvError
from elastickv.kv.replication.replicator import ReadRound
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clusters.redis_cluster import RedisCluster
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.eventually import eventually, turns
from tests.kit.fakes.store import FakeStore

POPPED = b"*2\r\n$1\r\nq\r\n$3\r\njob\r\n"


class CountingStore(FakeStore):
    """Counts the log entries. With `lease_ends`, the lease ends right before the next `settle`."""

    has_lease = True
    lease_ends = False
    entries = 0

    def settle(self):
        forming = self.view.forming
        self.entries += bool(forming.puts or forming.unwritten or forming.must_log)
        forming.must_log = False
        if self.lease_ends and self.view.dependency is None:
            self.lease_ends = False
            return ReadRound(0.0)
        return super().settle()


def node_with(*, lease: bool) -> tuple[CountingStore, list[DirectClient]]:
    store = CountingStore()
    store.has_lease = lease
    node = RedisNode(store=store)
    node.server.state.confirmations._store = FakeStore()  # so that local commands take the same time on both paths
    clients = [DirectClient(node) for _ in range(4)]
    clients[0].send("SADD queues q")
    store.entries = 0
    return store, clients


@pytest.mark.parametrize("commands", [["LPUSH q job"], ["SADD queues q", "RPUSH q job"]])
@pytest.mark.parametrize("lease", [True, False])
async def test_a_job_for_a_waiting_worker_needs_an_entry_only_without_a_lease(commands: list[str], lease: bool) -> None:
    store, (producer, worker, *_) = node_with(lease=lease)
    worker.send("BRPOP urgent q 2")
    assert producer.send(*commands).endswith(b":1\r\n")
    assert worker.wire.take() == POPPED
    assert store.entries == (0 if lease else 1)


async def test_the_worker_waits_for_the_earlier_writes_of_the_producer() -> None:
    store, (producer, worker, *_) = node_with(lease=True)
    store.hold = True
    for pipelines in ([["SET data 1", "LPUSH q job"]], [["SET data 2"], ["LPUSH q job"]]):
        worker.send("BRPOP q 0")
        for commands in pipelines:
            assert producer.send(*commands) == b""
        await turns(3)
        assert worker.wire.take() == b""
        while store.tickets:
            store.tickets.pop(0).release()
        assert await worker.later() == POPPED
        assert await producer.later() == b"+OK\r\n:1\r\n"


async def test_if_the_lease_ends_meanwhile_both_clients_wait_for_one_entry() -> None:
    store, (producer, worker, *_) = node_with(lease=True)
    worker.send("BRPOP q 0")
    store.hold = store.lease_ends = True
    assert producer.send("LPUSH q job") == b""
    assert (store.entries, worker.wire.take()) == (1, b"")
    store.hold = False
    store.tickets.pop().fail(KvError(Fault.NOT_LEADER))
    await turns(5)
    assert (producer.wire.take(), worker.wire.take()) == (b":1\r\n", POPPED)
    assert producer.send("LLEN q") == b":0\r\n"


async def test_the_reply_to_a_worker_of_a_follower_is_in_the_log(cluster: RedisCluster) -> None:
    async with cluster.client("n2") as worker:
        worker.send("BRPOP q 0")
        await eventually(lambda: len(cluster.nodes["n1"].server.hub.blocking) == 1)
        before = cluster.store("n2").applied.index
        records = len(cluster.store("n1").engine.data)
        assert DirectClient(cluster.nodes["n1"]).send("LPUSH q job") == b":1\r\n"
        assert cluster.store("n2").applied.index == before + 1
        assert len(cluster.store("n1").engine.data) > records, "the number of keys was written"


async def test_the_leader_reuses_the_sessions_of_served_workers(cluster: RedisCluster) -> None:
    hub = cluster.nodes["n1"].server.hub
    producer = DirectClient(cluster.nodes["n1"])
    sessions = set()
    async with cluster.client("n2") as first, cluster.client("n2") as second:
        await second.ask("SELECT 1", "+OK")
        for job in range(4):
            first.send("BRPOP q 0")
            second.send("BRPOP q 0")
            await eventually(lambda: len(hub.blocking) == 2)
            sessions.update(hub.clients.remote)
            producer.send("SELECT 1", f"LPUSH q b{job}", "SELECT 0", f"LPUSH q a{job}")
            await first.expect(f"*2 $1 q $2 a{job}")
            await second.expect(f"*2 $1 q $2 b{job}")
    assert len(sessions) == 2


WAITS = [
    *["BRPOP a b 0", "BLPOP b 0", "BLPOP b a 0"] * 3,
    "BLMOVE a b LEFT LEFT 0",
    "BLMPOP 0 1 a LEFT",
    "BZPOPMIN a 0",
]
OTHERS = [
    *["LPUSH a {}", "RPUSH b {}"] * 6,
    *["RPUSH a {} x", "LPUSHX a {}", "SET a {}", "DEL a b", "PEXPIRE a 1", "DBSIZE", "SWAPDB 0 1", "WATCH a"],
    *["MULTI|PING|EXEC", "MULTI|LPUSH a {}|EXEC", "ACL SETUSER worker -brpop", "CONFIG SET notify-keyspace-events El"],
]


async def play(seed: int, *, lease: bool) -> tuple[list[object], int]:
    """Return all that clients see of random commands, and the number of log entries."""
    rng = random.Random(seed)
    store, (producer, listener, *workers) = node_with(lease=lease)
    listener.send("PSUBSCRIBE *")
    producer.send("ACL SETUSER worker on nopass ~a ~b +@all")
    workers[0].send("AUTH worker x")
    workers[1].send("HELLO 3")
    seen: list[object] = []
    executed: list[list[bytes]] = []
    producer.state.on_executed = lambda _, argv: executed.append(argv)
    for step in range(200):
        if step % 5 == 0:
            producer.send("DEL a b", "ACL SETUSER worker +brpop")
            producer.ask("CONFIG", "SET", "notify-keyspace-events", "")
        for worker in workers:
            if rng.random() < 0.1:
                producer.send(f"CLIENT UNBLOCK {worker.connection.session.id}")
            if worker.connection.session.blocked is None:
                seen.append(worker.send(rng.choice(WAITS)))
        commands = "|".join(rng.choices(OTHERS, k=rng.randint(1, 2))).replace("{}", str(step)).split("|")
        seen.append(producer.send(*commands))
        producer.sleep(1)
        await turns(2)
        seen += [client.wire.take() for client in (listener, *workers)]
    stats = producer.connection.session.state.commands
    seen.append({name: (one.calls, one.failed, one.rejected) for name, one in stats.items()})
    return [*seen, sorted(executed)], store.entries


@pytest.mark.parametrize("seed", range(4))
async def test_clients_see_the_same_as_on_the_general_path(seed: int) -> None:
    fast, few = await play(seed, lease=True)
    general, many = await play(seed, lease=False)
    assert fast == general
    assert few < many - 10
