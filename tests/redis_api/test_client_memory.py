"""What a client makes a node hold counts against it before it is taken, at the leader and through a follower."""

import asyncio
import gc
import tracemalloc
from contextlib import contextmanager
from itertools import count

import pytest

from elastickv.redis_api.codecs.resp import MAX_WORDS, encode_command
from elastickv.redis_api.execution.footprint import MAX_AT_ONCE
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.resp import pipeline, words
from tests.kit.clients.socket_client import BlockingClient, NoAnswer
from tests.kit.eventually import eventually
from tests.kit.thresholds import set_thresholds

MB = 1 << 20
VALUE = b"v" * (MB // 4)
NAMES = [b"name:%d" % number for number in range(20_000)]


def command(*argv):
    return encode_command(words(*argv))


LARGE_REPLIES = {
    "GET in MULTI": pipeline("MULTI", "INCR done", *["GET value"] * 400, "EXEC"),
    "MGET": command("MGET", *["value"] * 400),
    "MGET in MULTI": pipeline("MULTI", "INCR done", "MGET" + " value" * 400, "EXEC"),
    "SRANDMEMBER": command("SRANDMEMBER", "member", -400),
    "HRANDFIELD": command("HRANDFIELD", "field", -400, "WITHVALUES"),
    "ZRANDMEMBER": command("ZRANDMEMBER", "scored", -400),
    "GET of a sparse string": command("GET", "sparse"),
}
"""Each has 100 MB."""
HOLDINGS = {
    "a queue": pipeline("MULTI") + command("SET", "k", VALUE) * 20,
    "a queue of small commands": pipeline("MULTI", *["GET ab"] * 20_000),
    "an incomplete command": b"*2\r\n$4\r\nECHO\r\n$100000000\r\n" + VALUE * 20,
    "incomplete small words": b"*1000000\r\n" + b"$2\r\nab\r\n" * 100_000,
    "input behind BLPOP": pipeline("BLPOP nothing 0") + command("ECHO", VALUE) * 20,
    "unread replies": pipeline(*["GET value"] * 2) + command("ECHO", VALUE) * 200,
    "subscriptions": command("SUBSCRIBE", *NAMES),
    "patterns": command("PSUBSCRIBE", *NAMES[:3000]),
    "watches": command("WATCH", *NAMES),
    "keys of BLPOP": command("BLPOP", *NAMES[:5000], 0),
    "prefixes": command("CLIENT", "TRACKING", "ON", "BCAST", *[w for n in NAMES[10_000:] for w in (b"PREFIX", n)]),
    "descriptions": command("COMMAND", "INFO", *["client"] * 3000),
    "names": command("CLIENT", "SETNAME", VALUE * 5) + command("CLIENT", "SETINFO", "LIB-NAME", VALUE * 5),
}


@pytest.fixture
async def other(cluster):
    """An ordinary client of the leader, which has stored large values."""
    async with cluster.client("n1") as client:
        await client.call("SET", "value", VALUE)
        await client.call("SADD", "member", VALUE)
        await client.call("HSET", "field", "f", VALUE)
        await client.call("ZADD", "scored", 1, VALUE)
        await client.call("SETRANGE", "sparse", 100 * MB, "x")
        # Else aborted transactions get receipts, which a fake store delivers before any message.
        cluster.store("n1").view.forming.timestamp = 0
        yield client
        await client.ask("GET done", "$-1")


def state_of(cluster, name):
    return cluster.nodes[name].server.state


async def configure(cluster, names, *parameter):
    for name in names:
        async with cluster.client(name) as client:
            assert await client.call("CONFIG", "SET", *parameter) == b"OK"


async def closed_after(cluster, name, data):
    """Send the data without reading, and wait until the node has closed the connection."""
    clients = cluster.nodes[name].server.hub.clients
    async with cluster.client(name) as client:
        number = await client.call("CLIENT", "ID")
        client.writer.transport.pause_reading()
        client.writer.write(data)
        await eventually(lambda: number not in clients)
        client.abort()


@contextmanager
def at_most(size):
    tracemalloc.start()
    try:
        yield
        assert tracemalloc.get_traced_memory()[1] < size
    finally:
        tracemalloc.stop()


@pytest.mark.parametrize("name", ["n1", "n2"])
async def test_a_reply_is_given_up_at_the_limit_of_its_clients_own_node(cluster, other, name):
    await configure(cluster, [name], "client-output-buffer-limit", "normal 4mb 0 0")
    for number, request in enumerate(LARGE_REPLIES.values(), 1):
        with at_most(16 * MB):
            await closed_after(cluster, name, request)
        assert state_of(cluster, name).stats.output_limit_disconnections == number


@pytest.mark.parametrize("name", ["n1", "n2"])
async def test_a_reply_is_given_up_at_the_budget_of_the_leader(cluster, other, name):
    await configure(cluster, ["n1"], "maxmemory-clients", "4mb")
    for number, request in enumerate(LARGE_REPLIES.values(), 1):
        with at_most(16 * MB):
            await closed_after(cluster, name, request)
        assert state_of(cluster, name).stats.evicted_clients == number


async def test_a_reply_is_dropped_at_the_budget_of_the_follower(cluster, other):
    await configure(cluster, ["n2"], "maxmemory-clients", "2mb")
    await closed_after(cluster, "n2", pipeline("MULTI", *["GET value"] * 40, "EXEC"))
    async with cluster.client("n2") as client:
        await client.ask("DEL nothing", ":0")
    relay = cluster.nodes["n2"].relay.client
    await eventually(lambda: not cluster.nodes["n1"].relay.server.followers["n2"].link._large)
    assert (relay.streams, relay._link.arrived_bytes) == (1, {})


async def test_a_request_is_dropped_at_the_budget_of_the_leader(cluster, other):
    await configure(cluster, ["n1"], "maxmemory-clients", "2mb")
    await closed_after(cluster, "n2", command("SET", "done", VALUE * 40))
    assert cluster.nodes["n2"].relay.client.streams == 1


async def test_replies_that_wait_for_a_slow_follower_count_at_the_leader(cluster, other):
    await configure(cluster, ["n1"], "maxmemory-clients", "6mb")
    leader = cluster.store("n1")
    leader.hold_reads = True
    async with cluster.client("n2") as first, cluster.client("n2") as second:
        for client, gets in ((first, 16), (second, 12)):
            client.send("MULTI", *["GET value"] * gets, "EXEC")
            await client.expect("+OK" + " +QUEUED" * gets)
            await eventually(lambda: leader.tickets)
        await eventually(lambda: leader.budget.shed_count)
        leader.hold_reads = False
        for ticket in leader.tickets:
            ticket.release()
        assert await first.reader.read() == b""
        await second.expect("*12")


@pytest.mark.parametrize("name", ["n1", "n2"])
async def test_all_that_a_client_holds_counts(cluster, other, name):
    await configure(cluster, ["n1", "n2"], "maxmemory-clients", "2mb")
    for what, data in HOLDINGS.items():
        await closed_after(cluster, name, data)
        await eventually(lambda: max(node.store.budget.used() for node in cluster.nodes.values()) < MB // 8)
        assert not state_of(cluster, name).pubsub.counts(next(iter(state_of(cluster, name).pubsub.listeners))), what
    assert state_of(cluster, name).stats.evicted_clients == len(HOLDINGS)


async def test_a_follower_slows_down_a_long_pipeline_instead_of_holding_it(cluster):
    await configure(cluster, ["n2"], "maxmemory-clients", "6mb")
    async with cluster.client("n2") as client:
        client.writer.write(command("SET", "k", VALUE) * 200)
        await client.expect(" ".join(["+OK"] * 200))


async def test_subscribers_that_do_not_read_count_together(node):
    publisher, subscribers = DirectClient(node), [DirectClient(node) for _ in range(10)]
    publisher.ask("CONFIG", "SET", "maxmemory-clients", "2mb")
    for subscriber in subscribers:
        subscriber.ask("SUBSCRIBE", "news")
    publisher.ask("PUBLISH", "news", VALUE)
    assert sum(one.wire.closed for one in subscribers) == 3


async def test_the_queue_of_multi_counts_as_input(cluster):
    await configure(cluster, ["n2"], "client-query-buffer-limit", "1mb")
    await closed_after(cluster, "n2", pipeline("MULTI") + command("SET", "k", VALUE) * 3 + command("SET", "k", VALUE))
    assert state_of(cluster, "n2").stats.input_limit_disconnections == 1


@pytest.mark.parametrize("name", ["n1", "n2"])
async def test_no_evict_protects_a_client_on_both_nodes(cluster, other, name):
    await configure(cluster, ["n1"], "maxmemory-clients", "1mb")
    other.abort()
    async with cluster.client(name) as client:
        await client.ask("CLIENT NO-EVICT ON", "+OK")
        assert await client.call("EVAL", "return #redis.call('MGET', unpack(ARGV))", 0, *["value"] * 20) == 20
        await client.ask("CLIENT NO-EVICT OFF", "+OK")
        with pytest.raises(NoAnswer):
            await client.call("EVAL", "return #redis.call('MGET', unpack(ARGV))", 0, *["value"] * 20)
    other.reader, other.writer = await asyncio.open_connection("127.0.0.1", cluster.ports["n1"])


async def test_a_job_counts_with_what_the_process_grows_during_its_slices(cluster, other):
    begun, _ = cluster.suspend("n1", b"INCR")
    await configure(cluster, ["n1"], "maxmemory-clients", "8mb")
    cluster.store("n1").budget.resident = count(100 * MB, MB).__next__
    set_thresholds(slice_ns=0)
    async with cluster.client("n1") as client:
        assert "more memory than the node has left for clients; split it" in str(await client.call("INCR", "done"))
        await client.ask("PING", "+PONG")
    assert begun.is_set()


async def test_a_table_of_tracked_keys_is_emptied_instead_of_closing_clients(node):
    client = DirectClient(node)
    client.send("CONFIG SET maxmemory-clients 1mb", "HELLO 3", "CLIENT TRACKING ON")
    replies = b""
    for start in range(0, 10_000, 500):
        replies += client.ask("MGET", *NAMES[start : start + 500])
        await eventually(lambda: not node.store.budget.crowded)
    assert b"invalidate\r\n_\r\n" in replies + client.wire.take()
    assert len(node.server.state.tracking.keys) < 5000
    assert not client.wire.closed


async def test_a_read_of_very_many_keys_is_followed_by_an_invalidation_of_all(client):
    set_thresholds(tracked_at_once=3)
    client.send("HELLO 3", "CLIENT TRACKING ON")
    assert client.send("MGET a b c") == b"*3\r\n_\r\n_\r\n_\r\n"
    assert await client.later() == b">2\r\n$10\r\ninvalidate\r\n_\r\n"
    assert not len(client.state.tracking.keys)


async def test_no_request_begins_until_shed_memory_is_freed(node):
    greedy, client = DirectClient(node), DirectClient(node)
    client.ask("CONFIG", "SET", "maxmemory-clients", "1mb")
    greedy.receive(HOLDINGS["an incomplete command"])
    assert client.ask("GET", "k") == b""
    assert await client.later() == b"$-1\r\n"


async def test_an_idle_client_keeps_nothing_of_a_large_request(cluster):
    async with cluster.client("n1") as client:
        gc.collect()
        tracemalloc.start()
        client.writer.write(pipeline("MULTI") + command("EXISTS", VALUE * 20) + pipeline("EXEC"))
        await client.expect("+OK +QUEUED *1 :0")
        assert await client.call("PUBLISH", VALUE * 20, "message") == 0
        kept = tracemalloc.get_traced_memory()[0]
        tracemalloc.stop()
    assert kept < 2 * MB


def test_the_parameter_takes_what_valkey_takes(redis_reference):
    client, valkey = DirectClient.alone(), BlockingClient(redis_reference.port)
    for text in ("10%", "100%", "101%", "0%", "1kb", "1", "-1", "5x", "1.5%", "10MB", "10 %", "%", "0"):
        for argv in (words("CONFIG", "SET", "maxmemory-clients", text), words("CONFIG", "GET", "maxmemory-clients")):
            assert client.encoded(argv) == valkey.one(*argv), text
    valkey.close()


async def test_a_percentage_follows_maxmemory(client):
    budget = client.store.budget
    client.send("CONFIG SET maxmemory-clients 10%")
    assert budget.setting == 0
    client.send("CONFIG SET maxmemory 100mb")
    assert budget.limit == 10 * MB
    client.send("CONFIG SET maxmemory-clients 1")
    assert (budget.limit, client.send("PING")) == (128 << 10, b"+PONG\r\n")


async def test_a_reply_in_pieces_leaves_the_cached_value_of_a_transaction_alone(client):
    set_thresholds(piece_items=1)
    client.send("HSET h a 1 b 2 c 3")
    first, second = (client.send("MULTI", "HGETALL h", "EXEC") for _ in range(2))
    assert b"*6" in first
    assert second == first


async def test_a_script_cannot_pass_one_large_string_many_times(client):
    script = "local t, v = {}, ARGV[1] for i = 1, 900 do t[i] = v end return redis.call('EXISTS', unpack(t))"
    with at_most(16 * MB):
        assert b"not enough memory" in client.eval_error(script, VALUE)
    assert client.eval(script, "short") == 0


async def test_what_a_script_has_left_is_freed(client):
    client.eval("local t = {} for i = 1, 80 do t[i] = ARGV[1] .. i end", VALUE)
    engine = client.state.scripts.engine
    engine.tidy()
    assert engine.used_bytes < MB


async def test_commands_that_cannot_pause_have_a_limit_of_arguments(client):
    many = [b"k"] * (MAX_AT_ONCE + 1)
    for start in (["WATCH"], ["ACL", "SETUSER"], ["CLIENT", "TRACKING"], ["PUBSUB", "NUMSUB"], ["COMMAND", "INFO"]):
        assert b"too many arguments" in client.error(*start, *many)
    assert b"too many arguments" in (client.ask("BLPOP", *many, 0) or await client.later())
    assert b"10000 selectors" in client.error("ACL", "SETUSER", "u", *["(+get)"] * 10_001)
    assert b"50000 rules" in client.error("ACL", "SETUSER", "u", "(" + "+@read " * 50_001 + ")")
    half = ["SUBSCRIBE", *many[: MAX_AT_ONCE // 2]]
    client.run("MULTI")
    client.run(*half)
    assert b"too many arguments" in client.error(*half)
    client.call.session.queue_words = MAX_WORDS - 1
    assert b"the transaction has too many arguments" in client.error("GET", "k")
    assert client.receive(b"*%d\r\n$3\r\nDEL\r\n" % (MAX_WORDS + 1)).startswith(b"-ERR the command has too many")


async def test_messages_with_many_receivers_are_delivered_in_steps_and_in_order(node):
    set_thresholds(step_deliveries=4)
    publisher, subscribers = DirectClient(node), [DirectClient(node) for _ in range(2)]
    for subscriber in subscribers:
        subscriber.ask("SUBSCRIBE", "c")
    publisher.send("MULTI", *[f"PUBLISH c {number}" for number in range(8)], "EXEC")
    waiting = node.server.state.pubsub.waiting
    assert waiting.held_bytes()
    publisher.send("PUBLISH c 8")
    await eventually(lambda: subscribers[1].wire.written.endswith(b"8\r\n"))
    assert subscribers[1].wire.written.split()[6::7] == [b"%d" % number for number in range(9)]

    publisher.send("MULTI", *["PUBLISH c lost"] * 8, "EXEC")
    waiting.shed()
    assert [one.wire.closed for one in (publisher, *subscribers)] == [False, True, True]


async def test_subscribers_of_other_nodes_are_disconnected_when_waiting_messages_are_dropped(cluster):
    async with cluster.client("n2") as subscriber:
        await subscriber.call("SUBSCRIBE", "c")
        state_of(cluster, "n1").pubsub.waiting.shed()
        assert await asyncio.wait_for(subscriber.reader.read(), 10) == b""


async def test_subscriptions_change_in_steps(cluster):
    set_thresholds(step_subscriptions=2)
    pubsub = state_of(cluster, "n1").pubsub
    async with cluster.client("n1") as client:
        client.send("SUBSCRIBE a b c d e", "UNSUBSCRIBE a b c", "SUBSCRIBE f g h")
        for what, names, counts in (("subscribe", "abcde", "12345"), ("unsubscribe", "abc", "432")):
            for name, left in zip(names, counts, strict=True):
                await client.expect(f"*3 ${len(what)} {what} $1 {name} :{left}")
        await eventually(lambda: len(list(pubsub.own())) == 5)
    await eventually(lambda: not list(pubsub.own()))


async def test_the_limits_of_a_client_are_forwarded(cluster):
    heads, server = [], cluster.nodes["n1"].relay.server
    service = server.services[16]

    class Recording:
        signal, closed = service.signal, service.closed

        def execute(self, incoming):
            heads.append(incoming.head)
            service.execute(incoming)

    server.services[16] = Recording()
    async with cluster.client("n2") as client:
        await client.call("CONFIG", "SET", "client-output-buffer-limit", "normal 1mb 0 0")
        await client.ask("CLIENT NO-EVICT ON", "+OK")
        await client.ask("DEL k", ":0")
    assert heads[0].split(b"\0")[2:] == [b"0", b"2", b"268435464", b"0", b"", b"default"]
