"""All that a request changes or causes takes effect as a whole and once, or not at all."""

import asyncio
import logging
from contextlib import AsyncExitStack

import pytest

from elastickv.errors import Fault, KvError, NotServing
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.direct_client import DirectClient
from tests.kit.event_loop import until_idle
from tests.kit.eventually import eventually
from tests.kit.fakes.store import announce_dropped_writes

SLOW = "EVAL return(redis.pcall('strlen','x')) 0"
TRANSFER = ("MULTI", "DECRBY from 10", SLOW, "INCRBY to 10", "EXEC")
SCRIPT = "EVAL redis.pcall('decrby','from',10);redis.pcall('strlen','x');redis.pcall('incrby','to',10) 0"
TOO_MUCH = [f"COPY large copy{number}" for number in range(3)]


class Gate:
    """STRLEN at the leader n1 keeps its job running until the gate is opened."""

    def __init__(self, cluster):
        self.entered = self.opened = 0
        cluster.nodes["n1"].server.router.find([b"strlen"]).handler = self._wait

    def _wait(self, call):
        self.entered += 1
        while self.opened < self.entered:
            call.view.pause()
        return len(call.argv[1])

    async def reached(self, times=1):
        await eventually(lambda: self.entered == times, pause=0)

    def open(self):
        self.opened = 100


@pytest.fixture
def gate(cluster):
    return Gate(cluster)


@pytest.fixture
async def connect(cluster):
    async with AsyncExitStack() as stack:
        yield lambda name: stack.enter_async_context(cluster.client(name))


@pytest.fixture
async def other(cluster, connect):
    """A client of the leader. There are two accounts, and a value of which three copies are too much."""
    client = await connect("n1")
    await client.ask("MSET from 100 to 100 large " + "x" * 40_000, "+OK")
    cluster.store("n1").view.most_bytes = 100_000
    return client


async def output(client, *commands):
    """Send the commands, and return all that the client receives up to their last reply."""
    client.send(*commands, "ECHO the-end")
    end = b"$7\r\nthe-end\r\n"
    return (await asyncio.wait_for(client.reader.readuntil(end), 20)).removesuffix(end)


@pytest.mark.parametrize("request_", [TRANSFER, [SCRIPT]], ids=["transaction", "pcall"])
@pytest.mark.parametrize("fault", ["follower", "stream", "batch", "leadership"])
async def test_an_aborted_job_writes_nothing(cluster, connect, other, gate, fault, request_):
    client, leader = await connect("n2"), cluster.nodes["n1"]
    client.send(*request_)
    await gate.reached()
    if fault == "follower":
        cluster.nodes["n2"].relay.client.stop()
    if fault == "batch":
        announce_dropped_writes(leader.store, KvError(Fault.DISK_FULL, "disk full; nothing was done"))
    elif fault == "leadership":  # Raft refuses a proposal before the executor learns of the new term
        announce_dropped_writes(leader.store, KvError(Fault.NOT_LEADER))
    else:
        leader.relay.server.close_all()
    gate.open()
    if fault != "follower":
        assert (b"disk full; nothing was done" in await output(client)) == (fault == "batch")
    assert await other.call("MGET", "from", "to") == (
        [b"90", b"110"] if fault in ("stream", "leadership") else [b"100", b"100"]
    )


@pytest.mark.parametrize("turns", [1, 10, 30])
async def test_a_job_that_is_aborted_inside_of_pfadd_leaves_no_element_in_the_cache(client, node, turns):
    client.run("PFADD", "h", "first")
    client.run("MULTI")
    client.run("PFADD", "h", *range(40))
    THRESHOLDS.slice_ns, THRESHOLDS.units_between_pauses = 0, 1
    client.send("EXEC")
    for _ in range(turns):
        await asyncio.sleep(0)
    node.server.state.jobs.abort_all(KvError(Fault.SHUTTING_DOWN))
    assert (await client.later()).startswith(b"-")
    assert (client.send("PFCOUNT h") or await client.later()) == b":1\r\n"


async def test_a_job_that_cannot_read_the_users_between_its_slices_starts_again(cluster, other, gate):
    def damaged():
        del users.reload
        raise NotServing("the state is damaged")

    users = cluster.nodes["n1"].server.state.users
    other.send(*TRANSFER)
    await gate.reached()
    users.reload = damaged
    await gate.reached(2)
    gate.open()
    assert (await output(other)).endswith(b":90\r\n:1\r\n:110\r\n")


async def test_an_aborted_job_that_cannot_restore_the_caches_has_its_batch_dropped(cluster, other, gate, caplog):
    def no_memory():
        del state.shared.reload
        batches.append(state.view.forming)
        raise MemoryError

    batches, state = [], cluster.nodes["n1"].server.state
    other.send("MULTI", "SET new 1", SLOW, "EXEC")
    await gate.reached()
    state.shared.reload = no_memory
    state.jobs.abort_all(KvError(Fault.SHUTTING_DOWN))
    await output(other)
    assert "could not be undone in memory" in caplog.text
    assert ([batch.spoiled for batch in batches], await other.call("GET", "new")) == ([True], None)


async def test_a_former_leader_answers_no_reads_itself_until_its_job_is_discarded(cluster, other, gate):
    reads = cluster.nodes["n1"].server.hub.follower_reads
    other.send(*TRANSFER)
    await gate.reached()
    cluster.lead("n3")
    assert not reads.allowed
    assert (await output(other)).endswith(b":90\r\n:0\r\n:110\r\n")
    assert reads.allowed


async def test_a_job_takes_effect_although_nobody_waits_for_it(client):
    THRESHOLDS.slice_ns, THRESHOLDS.units_between_pauses = 0, 1
    client.run("MULTI")
    client.run("INCR", "a")
    job = client.router.execute(client.call, [b"EXEC"]).job
    await eventually(lambda: job.done)
    assert client.send("GET a") == b"$1\r\n1\r\n"


async def test_commands_of_a_deleted_user_are_not_repeated_as_those_of_the_next_one(client, node):
    admin = DirectClient(node)
    admin.send("ACL SETUSER u on nopass ~* +@all")
    client.send("AUTH u x")
    node.store.hold = True
    client.send("INCR a", "AUTH default x")
    node.store.hold = False
    assert admin.send("ACL DELUSER u", "DEL a") == b":1\r\n:1\r\n"
    node.store.tickets[0].fail(KvError(Fault.NOT_LEADER))
    await until_idle()
    assert (client.wire.closed, admin.send("GET a")) == (True, b"$-1\r\n")


async def test_the_deletion_of_a_key_that_had_expired_before_watch_is_no_change(client, node):
    other = DirectClient(node)
    for change, reply in (("DEL k", b"*0\r\n"), ("SET k 2", b"*-1\r\n")):
        other.send("SET k 1 PX 1")
        node.store.clock.advance(1)
        client.send("WATCH k")
        other.send("DEL k", change)
        assert client.send("MULTI", "EXEC") == b"+OK\r\n" + reply


async def test_watch_waits_for_an_uncommitted_edit_of_a_chunk(client, node):
    """Otherwise the next read, which a follower answers, is older than WATCH."""
    client.run("SETRANGE", "k", 10_000, "1")
    editor = DirectClient(node, batch=2)
    editor.run("SETRANGE", "k", 10_000, "2")
    node.store.view.dependency, node.store.hold = None, True
    assert client.send("WATCH k") == b""
    node.store.tickets[0].release()
    assert await client.later() == b"+OK\r\n"


async def test_watch_waits_for_a_job(cluster, other, gate):
    other.send(SCRIPT)
    await gate.reached()
    watcher = DirectClient(cluster.nodes["n1"])
    assert watcher.send("WATCH from") == b""
    gate.open()
    assert await watcher.later() == b"+OK\r\n"


async def test_watch_beside_a_busy_script_lets_exec_fail(cluster, connect, other, gate):
    cluster.nodes["n1"].server.state.busy_reply_ms = 0
    other.send(SCRIPT)
    await gate.reached()
    watcher = await connect("n2")
    await watcher.ask("WATCH from", "+OK")
    gate.open()
    await output(other)
    assert (await output(watcher, "MULTI", "SET from 0", "EXEC")).endswith(b"*-1\r\n")


@pytest.mark.parametrize(("name", "accounts"), [("n1", [b"90", b"110"]), ("n2", [b"100", b"100"])])
async def test_a_client_dies_during_its_transaction(cluster, connect, other, gate, caplog, name, accounts):
    client = await connect(name)
    number = await client.call("CLIENT", "ID")
    client.send("MULTI", "DECRBY from 10", "EVAL return 0", "STRLEN x", "INCRBY to 10", "EXEC")
    await gate.reached()
    clients = cluster.nodes[name].server.hub.clients
    clients[number].link.abort()
    await eventually(lambda: number not in clients and not cluster.nodes["n1"].server.hub.clients.remote)
    gate.open()
    assert await other.call("MGET", "from", "to") == accounts
    assert not [record for record in caplog.records if record.levelno >= logging.ERROR]


@pytest.mark.parametrize("name", ["n1", "n2"])
async def test_clients_cannot_send_the_transaction_of_nodes(connect, name):
    assert (await output(await connect(name), "ELASTICKV.EXEC 1 RESET")).startswith(b"-ERR unknown command")


@pytest.mark.parametrize("queue", ["1 RESET", "1 MULTI", "2 SUBSCRIBE a", "2 HELLO 3", "2 WATCH a", "1 MONITOR"])
async def test_a_forwarded_transaction_cannot_change_the_shared_session(client, queue):
    client.call.session.forwarded_from = "n2"
    assert client.send(f"ELASTICKV.EXEC {queue}").startswith(b"-EXECABORT")


async def test_large_reads_that_wait_have_no_snapshot(node):
    readers = [DirectClient(node) for _ in range(20)]
    readers[0].run("SADD", "s", *range(2000))
    THRESHOLDS.many_elements, THRESHOLDS.slice_ns = 10, 0
    snapshot, ahead = node.store.fixed_view, []

    def counted(pause):
        ahead.append(len(ahead) - sum(bool(one.wire.written) for one in readers))
        return snapshot(pause)

    node.store.fixed_view = counted
    for reader in readers:
        reader.send("SINTERCARD 2 s s")
    await eventually(lambda: all(one.wire.written for one in readers))
    assert {one.wire.take() for one in readers} == {b":2000\r\n"}
    assert (len(ahead), max(ahead)) == (20, 1)


@pytest.mark.parametrize("read", ["HGETALL h", "SMEMBERS s", "HMGET h 1 2 3 4 5 6 7 8 9", "SSCAN s 0 COUNT 20"])
async def test_few_large_elements_make_a_job(node, client, read):
    for number in range(10):
        client.run("HSET", "h", number, "x" * 20_000)
        client.run("SADD", "s", str(number) * 20_000)
    client.run("HEXPIRE", "h", 100, "FIELDS", 1, 0)
    THRESHOLDS.many_elements = 100
    assert client.send(read) == b""
    assert (await client.later()).startswith(b"*")


@pytest.fixture
def entries(cluster):
    """The sizes of the leader's entries."""
    store, sizes = cluster.store("n1"), []
    store.hooks.before_proposal.append(lambda: sizes.append(store.view.forming.exact_bytes()))
    return sizes


@pytest.mark.parametrize("name", ["n1", "n2"])
@pytest.mark.parametrize("command", ["COPY large c{}", "SET c{} " + "x" * 10_000], ids=["job", "at once"])
async def test_neighbours_do_not_make_an_entry_too_large(connect, other, entries, name, command):
    assert b"-" not in await output(await connect(name), *map(command.format, range(12)))
    assert max(entries) < 60_000


async def test_nor_do_blocked_clients(cluster, connect, other, entries):
    workers = [await connect("n2") for _ in range(6)]
    for number, worker in enumerate(workers):
        await other.call("RPUSH", "prepared", "x" * 30_000)
        worker.send(f"BLMOVE jobs own{number} LEFT LEFT 0")
    await eventually(lambda: len(cluster.nodes["n1"].server.hub.blocking) == 6)
    assert await output(other, "RENAME prepared jobs", "LPOP jobs") == b"+OK\r\n$-1\r\n"
    assert {len(await output(worker)) for worker in workers} == {30_010}
    assert max(entries) < 100_000


async def test_an_invalidation_follows_a_large_reply(node, client):
    client.run("SADD", "s", *range(2000))
    reader = DirectClient(node)
    reader.send("HELLO 3", "CLIENT TRACKING ON")
    THRESHOLDS.many_elements, THRESHOLDS.slice_ns, THRESHOLDS.piece_bytes = 1000, 0, 100
    received = reader.send("SMEMBERS s")
    await asyncio.sleep(0)
    client.send("DEL s")
    while b"invalidate" not in received:
        received += await reader.later()
    assert received.startswith(b"~2000\r\n")
    assert received.count(b"$") == 2002
    assert received.endswith(b"invalidate\r\n*1\r\n$1\r\ns\r\n")


@pytest.mark.parametrize("watch", [[], ["WATCH w"]])
async def test_a_repeated_transaction_begins_in_its_database(cluster, other, gate, watch):
    await output(other, "SELECT 3", "SET three 3", "SELECT 0")
    other.send(*watch, "MULTI", "FLUSHDB", "SELECT 3", SLOW, "EXEC")
    await gate.reached()
    cluster.lead("n2")
    assert (await output(other)).endswith(b"*-1\r\n" if watch else b"*3\r\n+OK\r\n+OK\r\n:0\r\n")
    other.send("DBSIZE", "SELECT 0", "DBSIZE", "SELECT 3", "DBSIZE")
    await other.expect(":3 +OK :3 +OK :1" if watch else ":1 +OK :0 +OK :1")


async def test_a_transaction_whose_entry_fails_leaves_the_session_and_the_node(cluster, other):
    store = cluster.store("n1")
    store.hold = True
    other.send("MULTI", "SET a 1", "SELECT 3", "CLIENT SETNAME new", "CONFIG SET timeout 77", "EXEC", "CLIENT INFO")
    await eventually(lambda: store.tickets)
    store.hold = False
    store.tickets[0].fail(KvError(Fault.NO_QUORUM, "no"))
    replies = await output(other)
    assert replies.startswith(b"+OK\r\n" + 4 * b"+QUEUED\r\n" + b"-CLUSTERDOWN no\r\n")
    assert {b"name=", b"db=0"} < set(replies.split())
    assert await other.call("CONFIG", "GET", "timeout") == [b"timeout", b"0"]


async def test_nobody_notices_a_refused_transaction(connect, other, gate, caplog):
    await other.ask("ACL SETUSER old on >secret ~* &* +@all", "+OK")
    old, new, listener = [await connect("n1") for _ in range(3)]
    await output(old, "AUTH old secret", "WATCH from")
    await output(listener, "HELLO 3", "SUBSCRIBE news")
    looks = ("ACL USERS", "CONFIG GET maxmemory-policy timeout", "FUNCTION LIST", "DBSIZE", "CLIENT GETNAME")
    before = await output(other, *looks)
    caplog.set_level(logging.INFO)
    caplog.clear()
    await other.call("MULTI")
    await other.call("FUNCTION", "LOAD", "#!lua name=l\nredis.register_function('f', function() end)")
    other.send("ACL SETUSER new on >secret", "ACL DELUSER old", "CONFIG SET maxmemory-policy allkeys-lru timeout 9")
    other.send("INCR from", "PUBLISH news x", "HELLO 3 SETNAME new", "CLIENT KILL TYPE pubsub", "SUBSCRIBE a")
    other.send(SLOW, *TOO_MUCH, "EXEC")
    await gate.reached()
    new.send("AUTH new secret")
    assert (await new.reader.readline()).startswith(b"-WRONGPASS")
    gate.open()
    assert (await output(other)).endswith(b"nothing was done\r\n")
    assert await output(other, *looks) == before
    assert (await output(old, "MULTI", "INCR from", "EXEC")).endswith(b":101\r\n")
    assert await output(listener) == b""
    assert "SETUSER" not in caplog.text + str([vars(record) for record in caplog.records])


async def test_a_committed_transaction_has_all_these_effects(connect, other, gate):
    await other.ask("ACL SETUSER old on >secret ~* +@all", "+OK")
    old = await connect("n1")
    await old.ask("AUTH old secret", "+OK")
    other.send("MULTI", "ACL DELUSER old", "CONFIG SET timeout 77", SLOW, "CONFIG GET timeout", "SELECT 1", "EXEC")
    await gate.reached()
    gate.open()
    replies = await output(other, "DBSIZE")
    assert replies.endswith(b"*5\r\n:1\r\n+OK\r\n:1\r\n*2\r\n$7\r\ntimeout\r\n$2\r\n77\r\n+OK\r\n:0\r\n")
    assert await old.reader.read() == b""


@pytest.mark.parametrize("name", ["n1", "n2"])
async def test_a_key_that_is_read_in_the_transaction_that_starts_tracking_is_not_cached(connect, name):
    client = await connect(name)
    replies = await output(client, "HELLO 3", "MULTI", "CLIENT TRACKING ON", "GET k", "EXEC")
    assert replies.endswith(b"*2\r\n+OK\r\n_\r\n>2\r\n$10\r\ninvalidate\r\n_\r\n")


async def test_unpause_lets_nobody_into_a_transaction(cluster, other, gate):
    other.send("MULTI", "INCR count", SLOW, "CLIENT UNPAUSE", SLOW, "EXEC")
    await gate.reached()
    gate.opened = 1
    await gate.reached(2)
    second = DirectClient(cluster.nodes["n1"])
    assert second.send("INCR count") == b""
    gate.open()
    assert await second.later() == b":2\r\n"


async def test_a_defect_in_a_command_aborts_its_transaction(cluster, other):
    cluster.nodes["n1"].server.router.find([b"strlen"]).handler = lambda call: 1 // 0
    assert (await output(other, *TRANSFER)).endswith(b"+QUEUED\r\n-ERR internal error\r\n")
    assert await other.call("MGET", "from", "to") == [b"100", b"100"]


@pytest.mark.parametrize("request_", [TRANSFER, [SCRIPT]], ids=["transaction", "pcall"])
async def test_a_reply_that_cannot_be_passed_on_aborts_its_request(cluster, other, request_):
    cluster.nodes["n1"].server.router.find([b"strlen"]).handler = lambda call: [object()]
    assert (await output(other, *request_)).endswith(b"-ERR internal error\r\n")
    assert await other.call("MGET", "from", "to") == [b"100", b"100"]


async def test_a_job_whose_reply_cannot_be_encoded_writes_nothing(cluster, other):
    def sort_and_store(call):
        call.view.put(b"stored", b"1")
        return [object()] * (THRESHOLDS.piece_items + 1)

    cluster.nodes["n1"].server.router.find([b"sort"]).handler = sort_and_store
    assert await output(other, "SORT list") == b"-ERR internal error\r\n"
    assert cluster.store("n1").view.get(b"stored") is None


async def test_a_fast_write_that_fails_halfway_spoils_its_batch(cluster, other):
    batches = []

    def fail_halfway(call):
        call.view.put(b"half", b"1")
        batches.append(call.view.forming)
        raise MemoryError

    cluster.nodes["n1"].server.router.find([b"incr"]).handler = fail_halfway
    assert (await output(other, "INCR from")).startswith(b"-")
    assert [batch.spoiled for batch in batches] == [True]


async def test_pcall_cannot_catch_a_full_disk(cluster, other):
    cluster.store("n1").view.full = "0 MiB free"
    for hook in cluster.store("n1").hooks.on_full:
        hook()
    move = "EVAL redis.pcall('incrby','to',100);redis.call('del','from') 0"
    assert await output(other, move) == b"-ERR disk full: 0 MiB free\r\n"
    assert await other.call("MGET", "from", "to") == [b"100", b"100"]


@pytest.mark.parametrize("name", ["n1", "n2"])
async def test_a_paused_write_does_not_follow_a_read_through(cluster, name):
    client = DirectClient(cluster.nodes[name])
    assert (client.send("CLIENT PAUSE 10000 WRITE") or await client.later()) == b"+OK\r\n"
    assert (client.send("GET a", "SET a 1") or await client.later()) == b"$-1\r\n"


async def test_a_pipeline_of_jobs_takes_turns_with_other_clients(cluster, other, gate):
    other.send(SLOW)
    await gate.reached()
    busy, patient = DirectClient(cluster.nodes["n1"]), DirectClient(cluster.nodes["n1"])
    assert busy.send(SLOW, SLOW) + patient.send("PING") == b""
    gate.opened = 1
    await gate.reached(2)
    gate.opened = 2
    await gate.reached(3)
    assert await patient.later() == b"+PONG\r\n"


@pytest.mark.parametrize("name", ["n1", "n2"])
@pytest.mark.parametrize("start", [("MULTI", "CLIENT CACHING YES"), ("CLIENT CACHING YES", "MULTI")])
async def test_client_caching_holds_for_a_whole_transaction(cluster, connect, name, start):
    await output(await connect(name), "HELLO 3", "CLIENT TRACKING ON OPTIN", *start, "GET a", "GET b", "EXEC", "GET c")
    assert list(cluster.nodes[name].server.state.tracking.keys) == [b"a", b"b"]


@pytest.mark.parametrize(
    ("commands", "end"),
    [
        (["CLIENT KILL USER weak", "ACL DELUSER weak"], b":0 :1"),
        (["SLOWLOG LEN", "AUTH weak x"], b":0 +OK"),
        (["SLOWLOG RESET", "CONFIG GET maxmemory", "CONFIG SET maxmemory 1gb"], b"$1 0 +OK"),
        (["CONFIG SET timeout 9 maxmemory 1gb", "CONFIG GET timeout"], b"$1 9"),
    ],
)
async def test_commands_for_the_node_do_not_see_later_ones(other, commands, end):
    await other.ask("ACL SETUSER weak on >x +echo", "+OK")
    assert (await output(other, "MULTI", *commands, "EXEC")).endswith(end.replace(b" ", b"\r\n") + b"\r\n")


@pytest.mark.parametrize("is_aborted", [False, True])
async def test_a_client_that_has_gone_before_its_commit_is_not_subscribed(client, node, is_aborted):
    node.store.hold = True
    client.send("MULTI", "SET a 1", "CONFIG SET timeout 9", "SUBSCRIBE a", "EXEC")
    await until_idle()
    if is_aborted:
        client.connection.abort()
    client.connection.connection_lost(None)
    node.store.tickets[0].release()
    await until_idle()
    assert (DirectClient(node).run("PUBSUB", "NUMSUB", "a"), node.server.state.limits.timeout_seconds) == ([b"a", 0], 9)


@pytest.mark.parametrize("name", ["n1", "n2"])
async def test_a_client_that_kills_itself_in_a_transaction_gets_its_reply(connect, name):
    client = await connect(name)
    client.send("MULTI", "SET a 1", f"CLIENT KILL ID {await client.call('CLIENT', 'ID')} SKIPME no", "EXEC", "PING")
    assert (await client.reader.read()).endswith(b"*2\r\n+OK\r\n:1\r\n")


async def test_a_blocked_client_that_closes_its_side_gets_its_earlier_replies(client, node):
    node.store.hold = True
    assert client.send("SET a 1", "BLPOP none 0") == b""
    client.connection.eof_received()
    node.store.tickets[0].release()
    assert (client.wire.take(), len(node.server.hub.blocking)) == (b"+OK\r\n", 0)
