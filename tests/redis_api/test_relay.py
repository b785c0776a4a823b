"""Commands that go over the relay take effect once, and their clients notice neither a lost stream nor a new leader."""

import asyncio
from unittest.mock import Mock

import pytest

from elastickv.errors import Fault, KvError
from elastickv.kv.replication.replicator import ReadRound
from elastickv.kv.views.batch import Batch
from elastickv.redis_api.client.forwarding.forwarder import LEADER_HUNG
from elastickv.redis_api.codecs.replies import encode
from elastickv.relay import frames
from elastickv.relay.client import MAX_LOSSES, Request
from elastickv.thresholds import THRESHOLDS
from elastickv.transport.link import LATE_TICKS
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.resp import pipeline
from tests.kit.clients.socket_client import SocketClient
from tests.kit.event_loop import pass_time
from tests.kit.eventually import eventually

POPPED = b"*2\r\n$1\r\nk\r\n$1\r\nx\r\n"


@pytest.fixture
async def peer(cluster):
    """A client of the follower n2, whose stream is open."""
    async with cluster.client("n2") as client:
        await client.ask("DEL nothing", ":0")
        yield client


def relay_of(cluster, name="n2"):
    return cluster.nodes[name].relay.client


async def logged(cluster, peer, *commands):
    """Send commands, and return their ticket when n1 has executed them."""
    store = cluster.store("n1")
    store.hold, before = True, len(store.tickets)
    peer.send(*commands)
    await eventually(lambda: len(store.tickets) > before)
    store.hold = False
    return store.tickets[-1]


async def die_after_commit(cluster, ticket):
    """The entry is committed, but n1 sends no reply."""
    cluster.store("n1").gate = asyncio.Event()  # it welcomes no new stream
    cluster.nodes["n1"].relay.server.close_all()
    await eventually(lambda: relay_of(cluster)._doubts)
    ticket.release()
    cluster.lead("n3")


def blocked_at(cluster, name):
    return len(cluster.nodes[name].server.hub.blocking)


async def test_a_committed_pipeline_is_answered_from_the_log(cluster, peer):
    """The first GET must not be repeated, because it would see the INCR."""
    await die_after_commit(cluster, await logged(cluster, peer, "GET a", "INCR a", "GET a"))
    await peer.expect_only(b"$-1\r\n:1\r\n$1\r\n1\r\n")
    await peer.ask("INCR a", ":2")
    assert (relay_of(cluster).recovered, relay_of(cluster).repeated) == (1, 0)


async def test_a_write_that_has_not_arrived_goes_to_the_next_leader(cluster, peer):
    cluster.link("silence", "n2", "n1", seconds=0)
    peer.send("INCR a", "MULTI", "INCR a", "EXEC")
    assert await peer.silent()
    cluster.lead("n3")
    await peer.expect_only(b":1\r\n+OK\r\n+QUEUED\r\n*1\r\n:2\r\n")
    assert (relay_of(cluster).recovered, relay_of(cluster).repeated) == (0, 1)


async def unanswered(cluster, peer, *commands, hangs):
    """Send commands, after which n1 falls silent."""
    cluster.link("silence", "n2", "n1", seconds=0)
    peer.send(*commands)
    await eventually(lambda: relay_of(cluster)._sent)
    link = cluster.nodes["n2"].network.links["n1"]
    link.quiet_ticks, link.hangs = LATE_TICKS, hangs


@pytest.mark.parametrize("request_timeout", [0.5])
@pytest.mark.parametrize("successor", ["n2", "n3"])
@pytest.mark.parametrize("command", ["EVAL return(1) 0", "EVAL_RO return(1) 0", "SCRIPT LOAD return(1)", "KEYS *a?"])
async def test_a_program_under_which_the_leader_hung_is_not_repeated(cluster, peer, command, successor):
    await unanswered(cluster, peer, "INCR a", command, "MULTI", "INCR a", command, "EXEC", "INCR a", hangs=True)
    cluster.lead(successor)
    refused = encode(LEADER_HUNG)
    await peer.expect_only(b":1\r\n%b+OK\r\n+QUEUED\r\n+QUEUED\r\n%b:2\r\n" % (refused, refused))
    await peer.ask("EVAL return(1) 0", ":1")


@pytest.mark.parametrize("request_timeout", [0.5])
async def test_nor_is_it_repeated_as_the_rest_of_an_interim_answer(cluster, peer):
    await unanswered(cluster, peer, "INCR a", "EVAL return(1) 0", hangs=True)
    arrived = frames.Frames()
    arrived.add(frames.INTERIM, relay_of(cluster)._last_id, b"1", b":1\r\n")
    relay_of(cluster)._take(arrived, None)
    cluster.lead("n3")
    await peer.expect_only(b":1\r\n" + encode(LEADER_HUNG))


async def test_a_script_is_repeated_when_the_leader_that_hung_answers_again(cluster, peer):
    await unanswered(cluster, peer, "EVAL return(1) 0", hangs=True)
    cluster.lead("n3")
    assert await peer.silent()
    cluster.link("recover", "n2", "n1")
    await peer.expect_only(b":1\r\n")


async def test_other_commands_do_not_wait_for_a_leader_that_hangs(cluster, peer):
    await unanswered(cluster, peer, "INCR a", "GET a", hangs=True)
    cluster.lead("n3")
    await peer.expect_only(b":1\r\n$1\r\n1\r\n")


async def test_a_script_goes_to_the_next_leader_if_the_former_one_has_not_hung(cluster, peer):
    await unanswered(cluster, peer, "EVAL return(1) 0", hangs=False)
    cluster.lead("n3")
    await peer.expect_only(b":1\r\n")


async def test_a_transaction_with_watch_that_was_committed(cluster, peer):
    await peer.ask("WATCH a", "+OK")
    await die_after_commit(cluster, await logged(cluster, peer, "MULTI", "INCR a", "EXEC"))
    await peer.expect_only(b"+OK\r\n+QUEUED\r\n*1\r\n:1\r\n")


async def test_watches_end_with_their_stream(cluster, peer):
    await peer.ask("WATCH a", "+OK")
    cluster.nodes["n1"].relay.server.close_all()
    assert not cluster.nodes["n1"].server.hub.clients.remote
    peer.send("GET a", "WATCH b", "MULTI", "INCR a", "EXEC", "WATCH a", "MULTI", "INCR a", "EXEC")
    await peer.expect_only(b"$-1\r\n+OK\r\n+OK\r\n+QUEUED\r\n*-1\r\n+OK\r\n+OK\r\n+QUEUED\r\n*1\r\n:1\r\n")


async def test_a_script_that_only_publishes_is_not_repeated(cluster, peer):
    script = "EVAL return(redis.call('PUBLISH','c','m')) 0"
    await peer.ask(script, ":0")
    await die_after_commit(cluster, await logged(cluster, peer, script))
    await peer.expect_only(b":0\r\n")
    assert relay_of(cluster).recovered == 1


@pytest.mark.parametrize(("reason", "request_timeout"), [("no_majority", 1.0), ("snapshot", 60), ("large_reply", 60)])
async def test_what_remains_unknown_is_said_and_counted(cluster, peer, reason):
    await peer.ask("SET a " + "v" * 3000, "+OK")
    if reason == "large_reply":
        cluster.store("n1").view.most_bytes = 4000
    ticket = await logged(cluster, peer, "GETDEL a")
    if reason == "snapshot":
        cluster.store("n2").applied.snapshot_index = cluster.store("n1").applied.index + 1
    if reason == "large_reply":
        await die_after_commit(cluster, ticket)
    else:
        cluster.lead("n3" if reason == "snapshot" else None)
    assert (await peer.reader.readline()).startswith(b"-ERR outcome unknown: ")
    assert {name for name, count in relay_of(cluster).unknown.items() if count} == {reason}


async def test_only_exec_reports_the_unknown_outcome_of_a_pipelined_transaction(cluster, peer):
    await logged(cluster, peer, "INCR a", "MULTI", "INCR a", "EXEC")
    relay_of(cluster)._timeout = 0.01
    cluster.lead(None)
    replies = [(await peer.reader.readline()).split(b":")[0].strip() for _ in range(4)]
    assert replies == [b"-ERR outcome unknown", b"+OK", b"+QUEUED", b"-ERR outcome unknown"]
    assert cluster.nodes["n2"].server.state.stats.outcome_unknown == 2


async def test_a_large_read_after_a_write_stays_out_of_the_log(cluster, peer):
    value = b"v" * 500_000
    assert await peer.call("SET", "big", value) == b"OK"
    store = cluster.store("n1")
    store.hold_reads = True
    await logged(cluster, peer, "INCR a", "GET big")
    store.hold_reads = False
    await die_after_commit(cluster, store.tickets[0])
    await peer.expect_only(b":1\r\n$500000\r\n%b\r\n" % value)
    assert not any(relay_of(cluster).unknown.values())


async def test_the_error_of_a_dropped_batch_reaches_the_client(cluster, peer):
    (await logged(cluster, peer, "SET a 1")).fail(KvError(Fault.DISK_FULL, "no space"))
    await peer.expect_only(b"-ERR disk full: no space\r\n")


@pytest.mark.parametrize(("node", "next_leader"), [("n1", "n3"), ("n2", "n3"), ("n2", "n2")])
async def test_a_blocked_client_stays_blocked(cluster, node, next_leader):
    async with cluster.client(node) as waiter, cluster.client("n3") as other:
        waiter.send("SET a 1", "BLPOP k 0", "GET a")
        await waiter.expect_only(b"+OK\r\n")
        await eventually(lambda: blocked_at(cluster, "n1"))
        cluster.lead(next_leader)
        await eventually(lambda: blocked_at(cluster, next_leader))
        await other.ask("RPUSH k x y", ":2")
        await waiter.expect_only(POPPED + b"$1\r\n1\r\n")
        await other.ask("LLEN k", ":1")


@pytest.mark.parametrize(("node", "next_leader"), [("n1", "n3"), ("n2", "n3"), ("n2", "n2")])
async def test_a_blocked_client_has_only_the_rest_of_its_timeout(cluster, node, next_leader):
    async with cluster.client(node) as waiter:
        waiter.send("BLPOP k 1000")
        await eventually(lambda: blocked_at(cluster, "n1"))
        cluster.store(node).clock.advance(999.9)
        cluster.lead(next_leader)
        await waiter.expect_only(b"*-1\r\n")


@pytest.mark.parametrize("node", ["n1", "n2"])
async def test_xread_misses_no_entry_that_comes_before_it_is_sent_again(cluster, node):
    async with cluster.client(node) as waiter, cluster.client("n3") as other:
        waiter.send("XREAD BLOCK 0 STREAMS s $")
        await eventually(lambda: blocked_at(cluster, "n1"))
        assert await waiter.silent()
        dial = relay_of(cluster, node)._dial

        async def add_and_dial(*member):
            await other.ask("XADD s 1-1 f v", "$3 1-1")
            return await dial(*member)

        relay_of(cluster, node)._dial = add_and_dial
        cluster.lead("n3")
        await waiter.expect("*1 *2 $1 s *1 *2 $3 1-1")


async def test_an_element_for_a_blocked_client_is_in_the_log(cluster, peer):
    peer.send("BLPOP k 0")
    await eventually(lambda: blocked_at(cluster, "n1"))
    async with cluster.client("n1") as other:
        await die_after_commit(cluster, await logged(cluster, other, "RPUSH k x y"))
        await peer.expect_only(POPPED)
    await peer.ask("LLEN k", ":1")


async def test_a_client_that_has_sent_everything_gets_its_element(cluster, peer):
    peer.send("RPUSH k x", "BLPOP k 0", "BLPOP k 0")
    peer.writer.write_eof()
    assert await asyncio.wait_for(peer.reader.read(), 10) == b":1\r\n" + POPPED


async def test_a_script_ends_with_its_stream_and_is_repeated(cluster, peer):
    runs = []

    def work(call):
        call.view.before_change(1_000_000)
        runs.append(call.db.view.put(b"Ework", b"%d" % len(runs)))
        while len(runs) == 1:
            call.view.pause()
        return len(runs)

    route = cluster.nodes["n1"].server.router.find([b"spop"])
    route.handler = work
    peer.send("INCR a", "SPOP s")
    await eventually(lambda: runs)
    cluster.nodes["n1"].relay.server.close_all()
    await peer.expect_only(b":1\r\n:2\r\n")
    await peer.ask("GET a", "$1 1")


async def test_the_leader_keeps_nothing_of_idle_clients(cluster):
    leader = cluster.nodes["n1"].server
    leader.state.limits.max_clients = 1
    clients = [await SocketClient.open(cluster.ports["n2"]) for _ in range(20)]
    assert sorted(await asyncio.gather(*(one.call("INCR", "a") for one in clients))) == list(range(1, 21))
    assert not leader.hub.clients.with_remote()
    await clients[0].ask("WATCH a", "+OK")
    assert len(leader.hub.clients.remote) == 1
    for one in clients:
        one.abort()
    await eventually(lambda: not leader.hub.clients.remote)
    assert relay_of(cluster).streams == 1


async def test_a_client_that_does_not_read_delays_nobody(cluster, peer):
    assert await peer.call("SET", "big", b"v" * 1_000_000) == b"OK"
    peer.send(*["GET big"] * 200)
    await eventually(lambda: any(one.link.output.paused for one in cluster.nodes["n2"].server.hub.clients.values()))
    async with cluster.client("n2") as other:
        await other.ask("INCR a", ":1")
    assert cluster.nodes["n1"].server.router.stats["get"].calls < 50


async def test_the_session_is_part_of_each_request(cluster, peer):
    async with cluster.client("n2") as other:
        await peer.ask("ACL SETUSER reader on nopass ~* +@read +select", "+OK")
        await peer.ask("SELECT 5", "+OK")
        await peer.ask("SET a five", "+OK")
        await other.call("HELLO", "3", "AUTH", "reader", "any")
        await other.ask("GET a", "_")
        await peer.ask("GET b", "$-1")
        await peer.ask("APPEND a !", ":5")


@pytest.mark.parametrize(
    ("before", "dropped", "later", "replies"),
    [
        ([], ["SET a 1", "MULTI", "INCR a"], ["EXEC"], "+OK +OK +QUEUED *1 :2"),
        ([], ["SELECT 1", "SET a 1", "SELECT 0", "MULTI"], ["GET b", "EXEC"], "+OK +OK +OK +OK +QUEUED *1 $-1"),
        (["MULTI"], ["SET a 1", "EXEC", "GET a"], [], "+OK +QUEUED *1 +OK $1 1"),
        ([], ["EVAL return(redis.call('SET','a','1')) 0", "BLPOP k 0.3"], [], "+OK *-1"),
    ],
)
async def test_the_leaders_own_clients_get_no_error_when_it_hands_over(cluster, before, dropped, later, replies):
    async with cluster.client("n1") as client:
        if before:
            client.send(*before)
            await eventually(lambda: any(one.queue == [] for one in cluster.nodes["n1"].server.hub.clients.values()))
        ticket = await logged(cluster, client, *dropped)
        cluster.store("n1").change(serving=False, leader=None)
        ticket.fail(KvError(Fault.NOT_LEADER))
        cluster.lead("n3")
        client.send(*later)
        await client.expect(replies)


@pytest.mark.parametrize("rest", [b"*x\r\n", b'get "a\r\n', b"*1\r\n$999999999\r\n"])
async def test_malformed_input_of_one_client_does_not_reach_the_leader(cluster, peer, rest):
    async with cluster.client("n2") as other:
        other.writer.write(b"SET a 1\r\n" + rest)
        assert (await asyncio.wait_for(other.reader.read(), 10)).startswith(b"+OK\r\n-ERR Protocol error")
    peer.send("INCR a", "INCR a")
    await peer.expect_only(b":2\r\n:3\r\n")


async def test_a_snapshot_that_is_older_than_the_last_answer_hides_nothing(cluster, peer):
    peer.send("BLPOP k 0")
    await eventually(lambda: blocked_at(cluster, "n1"))
    async with cluster.client("n2") as other:
        await other.ask("INCR a", ":1")
        cluster.store("n2").applied.snapshot_index = cluster.store("n1").applied.index
        cluster.lead("n3")
        await other.ask("RPUSH k x", ":1")
    await peer.expect_only(POPPED)


async def test_the_replies_in_one_entry_are_limited(cluster, peer):
    """Each of the two replies would fit."""
    store = cluster.store("n1")
    small, large = "s" * 300, "L" * 3800
    await peer.ask(f"MSET a {small} b {large}", "+OK")
    store.view.most_bytes = 8000
    entries = []
    store.hooks.on_receipts.append(lambda _, receipts: entries.extend(receipts.values()))
    store.settle = lambda: store.view.forming  # as while an earlier entry is in flight
    peer.send("GETDEL a")
    await eventually(lambda: store.view.forming.receipts)
    assert not store.view.batch_is_large
    del store.settle
    async with cluster.client("n2") as other:
        await other.ask("GETDEL b", f"$3800 {large}")
    await peer.expect(f"$300 {small}")
    assert [list(frames.decode(one).kinds) for one in entries] == [[frames.ANSWER, frames.EXECUTED]]


async def test_large_replies_to_blocked_clients_are_spread_over_entries(cluster):
    store = cluster.store("n1")
    store.view.most_bytes = 8000
    sizes = []
    store.hooks.on_receipts.append(lambda _, receipts: sizes.append(sum(map(len, receipts.values()))))
    workers = [await SocketClient.open(cluster.ports["n2"]) for _ in range(10)]
    moves = asyncio.gather(*(one.call("BLMOVE", "k", "k", "LEFT", "LEFT", "0") for one in workers))
    await eventually(lambda: blocked_at(cluster, "n1") == 10)
    async with cluster.client("n1") as other:
        await other.ask("RPUSH k " + "v" * 1500, ":1")
    assert await moves == [b"v" * 1500] * 10
    assert 1500 < max(sizes) < 4000
    for one in workers:
        one.abort()


async def test_xread_does_not_keep_the_last_id_of_a_leader_that_was_cut_off(cluster):
    async with cluster.client("n1") as waiter, cluster.client("n3") as other:
        cluster.store("n1").hold_reads = True
        waiter.send("XREAD BLOCK 0 STREAMS s $")
        await eventually(lambda: blocked_at(cluster, "n1"))
        cluster.store("n3").change(serving=True, leader=None)
        await other.ask("XADD s 1-1 f v", "$3 1-1")  # n1 cannot tell whether this was before the XREAD
        cluster.store("n1").change(serving=False, leader=None)
        cluster.store("n1").tickets[0].fail(KvError(Fault.NOT_LEADER))
        cluster.lead("n3")
        await eventually(lambda: blocked_at(cluster, "n3"))
        await other.ask("XADD s 2-2 f v", "$3 2-2")
        await waiter.expect("*1 *2 $1 s *1 *2 $3 2-2")


def lose_stream_in(cluster, command, times):
    """Let n1 close its streams while it executes this command, the first `times` times."""
    node, calls = cluster.nodes["n1"], []
    route = node.server.router.find([command])
    handler = route.handler

    def lose_stream(call):
        calls.append(call.argv)
        if len(calls) <= times:
            node.relay.server.close_all()
        return handler(call)

    route.handler = lose_stream


@pytest.mark.parametrize("before", ["UNWATCH", "WATCH a"])
async def test_a_client_whose_stream_ends_while_it_begins_to_block_is_forgotten(cluster, peer, before):
    await peer.ask(before, "+OK")
    lose_stream_in(cluster, b"blpop", times=1)
    peer.send("BLPOP k 0")
    await eventually(lambda: blocked_at(cluster, "n1"))
    async with cluster.client("n1") as other:
        await other.ask("RPUSH k x", ":1")
    await peer.expect_only(POPPED)


@pytest.mark.parametrize("starved", [False, True])
@pytest.mark.parametrize("request_timeout", [1.0])
async def test_only_the_first_losses_of_a_stream_renew_the_timeout(cluster, peer, starved):
    if starved:  # the process is interrupted for longer than a turn, again and again
        cluster.store("n2").clock.step_ns = 2 * THRESHOLDS.slice_ns
    deadlines = []
    (session,) = cluster.nodes["n2"].server.hub.clients.values()
    request, dial = session.link.forwarder._request, relay_of(cluster)._dial

    async def note_and_dial(*member):
        deadlines.append(request.deadline)
        return await dial(*member)

    relay_of(cluster)._dial = note_and_dial
    lose_stream_in(cluster, b"strlen", times=10**6)
    peer.send("STRLEN a")
    assert (await asyncio.wait_for(peer.reader.readline(), 30)).startswith(b"-CLUSTERDOWN")
    assert len(set(deadlines) - {0.0}) == MAX_LOSSES


@pytest.mark.parametrize("round_fails_first", [False, True])
async def test_a_read_without_a_lease_is_not_repeated_after_a_later_write(cluster, round_fails_first):
    store = cluster.store("n1")
    read_round, batch = ReadRound(0.0), Batch()
    tickets, settle = [read_round, batch], store.settle
    store.settle = lambda: settle() or (tickets.pop(0) if tickets else None)
    async with cluster.client("n1") as client:
        client.send("GET a")
        await eventually(lambda: read_round.waiters)
        client.send("INCR a")
        await eventually(lambda: batch.waiters)
        (waiter,) = batch.waiters
        if not round_fails_first:
            waiter.release(batch)
        waiter.fail(read_round, KvError(Fault.NOT_LEADER))
        if round_fails_first:
            waiter.release(batch)
        await client.expect_only(b"$-1\r\n:1\r\n")


def only_client(cluster):
    (number,) = cluster.nodes["n2"].server.hub.clients
    return number


@pytest.mark.parametrize("has_element", [False, True])
async def test_client_unblock_during_a_job_counts_only_if_the_command_blocks(cluster, peer, has_element):
    await peer.ask("RPUSH k x" if has_element else "RPUSH other x", ":1")
    number = only_client(cluster)
    begun, go_on = cluster.suspend("n1", b"blpop")
    peer.send("BLPOP k 0")
    await eventually(begun.is_set)
    (remote,) = cluster.nodes["n1"].server.hub.clients.remote.values()
    async with cluster.client("n2") as admin:
        await admin.ask(f"CLIENT UNBLOCK {number}", ":1")
    await eventually(lambda: remote.link._unblock)
    go_on.set()
    await peer.expect_only(POPPED if has_element else b"*-1\r\n")
    peer.send("BLPOP k 0")
    await eventually(lambda: blocked_at(cluster, "n1"))


async def test_a_client_unblock_that_comes_after_the_reply_does_not_end_the_next_command(cluster, peer):
    await peer.ask("WATCH a", "+OK")
    (remote,) = cluster.nodes["n1"].server.hub.clients.remote.values()
    remote.link.unblock_at_leader(b"TIMEOUT")
    peer.send("BLPOP k 0")
    await eventually(lambda: blocked_at(cluster, "n1"))


@pytest.mark.parametrize("request_timeout", [3600])
@pytest.mark.parametrize(("how", "reply"), [("TIMEOUT", b"*-1"), ("ERROR", b"-UNBLOCKED")])
async def test_client_unblock_counts_although_the_leader_is_lost_before_it_arrives(cluster, peer, how, reply):
    peer.send("BLPOP k 0")
    await eventually(lambda: blocked_at(cluster, "n1"))
    cluster.link("silence", "n2", "n1", seconds=0)
    number = only_client(cluster)
    async with cluster.client("n2") as admin:
        await admin.ask(f"CLIENT UNBLOCK {number} {how}", ":1")
    cluster.lead("n3")
    assert (await asyncio.wait_for(peer.reader.readline(), 10)).split()[0] == reply


async def test_a_blocked_client_is_sent_on_by_a_leader_whose_streams_are_still_open(cluster, peer):
    peer.send("BLPOP k 0")
    await eventually(lambda: blocked_at(cluster, "n1"))
    cluster.nodes["n1"].server.on_not_serving()
    assert DirectClient(cluster.nodes["n1"]).send("RPUSH k x", "LLEN k") == b":1\r\n:1\r\n"
    await peer.expect_only(POPPED)


async def test_a_client_whose_socket_closes_while_its_wait_is_ended(cluster):
    client = DirectClient(cluster.nodes["n2"])
    client.send("BLPOP k 0")
    await eventually(lambda: blocked_at(cluster, "n1"))
    client.connection.forwarder.end_wait()
    client.wire.closed, client.wire.write_eof = True, Mock()
    await eventually(lambda: not client.connection.owes_replies())
    assert (client.wire.written, client.wire.write_eof.called, blocked_at(cluster, "n1")) == (b"", False, 0)


@pytest.mark.parametrize("command", ["BLPOP k 0", "DEL k", "WATCH k"])
async def test_the_client_of_a_deleted_user_does_nothing_more_at_the_leader(cluster, peer, command):
    admin = DirectClient(cluster.nodes["n1"])
    admin.send("ACL SETUSER u on nopass ~* +@all")
    await peer.ask("AUTH u any", "+OK")
    admin.store.followers.clear()  # they lag
    if command == "DEL k":
        admin.send("CLIENT PAUSE 60000 WRITE")
    peer.send(command)
    await eventually(lambda: admin.call.session.clients.remote)
    assert b"blocked_clients:%d" % (command != "WATCH k") in admin.send("INFO clients")
    admin.run("ACL", "DELUSER", "u")
    assert admin.send("CLIENT UNPAUSE", "RPUSH k x") == b"+OK\r\n:1\r\n"
    if command == "WATCH k":
        await peer.ask("DEL k", "+OK")  # this is the reply to WATCH
    assert await asyncio.wait_for(peer.reader.read(), 10) == b""
    assert admin.send("LLEN k") == b":1\r\n"


async def test_a_forwarded_write_waits_for_the_end_of_a_pause(cluster, peer):
    admin = DirectClient(cluster.nodes["n1"])
    admin.send("CLIENT PAUSE 60000 WRITE")
    peer.send("INCR a")
    await eventually(lambda: admin.connection.hub.waiting)
    assert admin.send("GET a", "CLIENT UNPAUSE") == b"$-1\r\n+OK\r\n"
    await peer.expect(":1")


async def test_an_idle_client_that_the_leader_evicts_only_loses_its_watches(cluster, peer):
    await peer.ask("WATCH a", "+OK")
    (remote,) = cluster.nodes["n1"].server.hub.clients.remote.values()
    remote.link.shed()
    peer.send("MULTI", "INCR a", "EXEC", "INCR a")
    await peer.expect("+OK +QUEUED *-1 :1")


HEAD = b"\0".join([b"n2:99", b"address", b"0", b"2", b"0", b"0", b"", b"default"])


def submit(cluster, head, body):
    """Send a request that no follower would make, and return its caller."""
    returning_none = {
        name: Mock(return_value=None) for name in ("answered", "again", "failed")
    }  # compiled code checks it
    caller = Mock(**returning_none)
    relay_of(cluster).submit(Request(caller), frames.REDIS, head, body)
    return caller


@pytest.mark.parametrize(
    ("head", "body"), [(HEAD, pipeline("INCR a") + b"*2\r\n"), (HEAD.replace(b"\x002", b"\0x"), pipeline("INCR a"))]
)
async def test_a_malformed_request_fails_alone(cluster, peer, head, body):
    caller = submit(cluster, head, body)
    await eventually(lambda: caller.failed.called)
    peer.send("INCR a", "INCR a")
    await peer.expect_only(b":1\r\n:2\r\n")
    assert relay_of(cluster).streams == 1


@pytest.mark.parametrize(
    ("command", "reply"),
    [("ELASTICKV.EXEC", b"*0\r\n"), ("ELASTICKV.QUEUED 1", b"+OK\r\n+QUEUED\r\n")],
)
async def test_a_request_that_is_only_an_internal_command(cluster, peer, command, reply):
    caller = submit(cluster, HEAD, pipeline(command))
    await eventually(lambda: caller.answered.called)
    assert caller.answered.call_args.args[1][0].startswith(reply)


async def test_a_second_request_of_a_client_that_waits_ends_the_stream(cluster, peer):
    submit(cluster, HEAD, pipeline("BLPOP k 0"))
    submit(cluster, HEAD, pipeline("INCR a"))
    await eventually(lambda: relay_of(cluster).streams == 2)
    await peer.ask("INCR a", ":1")
    assert not blocked_at(cluster, "n1")


async def fall_silent(cluster, peer, command, *, for_long):
    """Let n2 fall silent while the command waits; `for_long` is beyond the request timeout."""
    peer.send(command)
    await eventually(lambda: blocked_at(cluster, "n1"))
    relay = relay_of(cluster)
    relay._timeout = 0.1 if for_long else 60
    cluster.link("silence", "n2")
    if for_long:
        await eventually(lambda: relay._link is None)
        relay._timeout = 60
        await pass_time(0.2)


@pytest.mark.parametrize("for_long", [False, True])
@pytest.mark.parametrize("repair", [["recover"], ["disconnect", "connect"]], ids=["recovers", "replaced"])
async def test_a_blocked_client_of_a_silent_follower_is_not_served_and_keeps_waiting(cluster, peer, repair, for_long):
    await fall_silent(cluster, peer, "BLPOP k 0", for_long=for_long)
    async with cluster.client("n1") as other:
        await other.ask("RPUSH k y", ":1")
        await other.ask("LPOP k", "$1 y")
        for action in repair:
            cluster.link(action, "n2")
        await eventually(lambda: blocked_at(cluster, "n1"))
        await other.ask("RPUSH k x", ":1")
    await peer.expect_only(POPPED)


@pytest.mark.parametrize("end", ["timeout", "unblock", "stop", "exclusion"])
@pytest.mark.parametrize("command", ["BLPOP k {seconds}", "XREAD BLOCK {seconds}000 STREAMS k 0"])
async def test_what_ends_the_patience_of_a_blocked_client(cluster, peer, command, end):
    number = only_client(cluster)
    await fall_silent(cluster, peer, command.format(seconds=1 if end == "timeout" else 99), for_long=True)
    assert end == "timeout" or await peer.silent(0.1)
    if end == "unblock":
        async with cluster.client("n2") as admin:
            await admin.ask(f"CLIENT UNBLOCK {number}", ":1")
    elif end == "stop":
        relay_of(cluster).stop()
    elif end == "exclusion":
        cluster.store("n2").exclusion = "it was removed"
    reply = await asyncio.wait_for(peer.reader.readline(), 10)
    # BLPOP may have got an element, so its client is disconnected.
    assert reply == b"" if command.startswith("BLPOP") else reply.startswith(b"-CLUSTERDOWN")


async def test_a_node_that_has_long_had_no_leader_does_not_wait_for_one(cluster, peer):
    relay_of(cluster)._timeout = 3600
    cluster.store("n2").leaderless = True
    cluster.lead(None)
    await eventually(lambda: relay_of(cluster)._link is None)
    for command in ("SET a 1", "GET a", "BLPOP k 0"):
        assert str(await peer.call(*command.split())).startswith("CLUSTERDOWN no leader")


def increments(count):
    """Transactions, and their replies."""
    commands = ["MULTI", "INCR a", "GET b", "EXEC"] * count
    return commands, b"".join(b"+OK\r\n+QUEUED\r\n+QUEUED\r\n*2\r\n:%d\r\n$-1\r\n" % (n + 1) for n in range(count))


async def test_pipelined_transactions_share_a_request(cluster, peer):
    before = relay_of(cluster)._last_id
    commands, replies = increments(20)
    peer.send(*commands)
    await peer.expect_only(replies)
    assert relay_of(cluster)._last_id - before == 1
    assert cluster.nodes["n2"].server.router.stats["multi"].calls == 20


@pytest.mark.parametrize("limit", ["forwarded_commands", "forwarded_bytes", "forwarded_reply_bytes"])
@pytest.mark.parametrize("value", [1, 7, 60, 100])
async def test_pipelined_transactions_may_be_cut_anywhere(cluster, peer, monkeypatch, limit, value):
    monkeypatch.setattr(THRESHOLDS, limit, value)
    async with cluster.client("n2") as client:
        commands, replies = increments(30)
        client.send(*commands)
        await client.expect_only(replies)


@pytest.mark.parametrize("committed", [True, False])
async def test_pipelined_transactions_take_effect_once_when_the_leader_dies(cluster, peer, committed):
    commands, replies = increments(5)
    if committed:
        await die_after_commit(cluster, await logged(cluster, peer, *commands))
    else:
        cluster.link("silence", "n2", "n1", seconds=0)
        peer.send(*commands)
        await eventually(lambda: relay_of(cluster)._sent)
        cluster.lead("n3")
    await peer.expect_only(replies)
    await peer.ask("GET a", "$1 5")


@pytest.mark.parametrize(
    "commands",
    [
        "MULTI,INCR,INCR a,EXEC",
        "MULTI,NOSUCH,EXEC",
        "MULTI,MULTI,INCR a,EXEC",
        "MULTI,INCR a,DISCARD,EXEC",
        "MULTI,EXEC",
        "MULTI,SELECT 1,INCR a,EXEC,INCR a,SELECT 0",
        "MULTI,PING,INCR a,EXEC",
        "MULTI,LPUSH a x,BLPOP none 0,EXEC",
        "WATCH a,INCR a,MULTI,INCR a,EXEC,MULTI,INCR a,EXEC,WATCH a,MULTI,INCR a,EXEC",
        "MULTI,INCR a,EXEC,WATCH a,INCR a,MULTI,INCR a,EXEC",
        "MULTI,INCR a,EXEC,BLPOP none 0.01,MULTI,INCR a,EXEC",
        "CLIENT REPLY SKIP,MULTI,INCR a,EXEC",
        "ELASTICKV.QUEUED 3",
    ],
)
async def test_transactions_within_a_pipeline_are_answered_as_by_the_leader(cluster, commands):
    answers = []
    for node in ("n1", "n2"):
        async with cluster.client(node) as client:
            client.send("FLUSHALL", "SET a 0", *commands.split(","), "GET a", "QUIT")
            answers.append(await asyncio.wait_for(client.reader.read(), 10))
    assert answers[0] == answers[1]


async def test_a_long_pipeline_is_one_request_of_several_turns(cluster, peer, monkeypatch):
    monkeypatch.setattr(THRESHOLDS, "slice_ns", 0)
    before = relay_of(cluster)._last_id
    peer.send(*["INCR a"] * 10)
    await peer.expect_only(b"".join(b":%d\r\n" % (n + 1) for n in range(10)))
    assert relay_of(cluster)._last_id - before == 1


async def test_a_pipeline_that_loses_its_stream_between_turns_takes_effect_once(cluster, peer, monkeypatch):
    monkeypatch.setattr(THRESHOLDS, "slice_ns", 0)
    leader = cluster.nodes["n1"]
    executed = []

    def on_executed(session, argv):
        executed.append(argv)
        if len(executed) == 4:
            asyncio.get_running_loop().call_soon(leader.relay.server.close_all)

    leader.server.state.on_executed = on_executed
    peer.send(*["INCR a"] * 10)
    await peer.expect_only(b"".join(b":%d\r\n" % (n + 1) for n in range(10)))
    assert (len(executed), relay_of(cluster).streams) == (10, 2)


async def test_the_pipeline_of_a_client_that_is_evicted_between_turns_is_not_continued(cluster, peer, monkeypatch):
    monkeypatch.setattr(THRESHOLDS, "slice_ns", 0)
    state = cluster.nodes["n1"].server.state
    state.on_executed = lambda session, _: asyncio.get_running_loop().call_soon(session.link.shed)
    peer.send("INCR a", "INCR a")
    assert await asyncio.wait_for(peer.reader.read(), 10) == b""
    state.on_executed = None
    assert DirectClient(cluster.nodes["n1"]).send("GET a") == b"$1\r\n1\r\n"


async def test_an_interim_answer_that_comes_late_does_not_replace_a_later_one(cluster, peer):
    """Both come over the stream and in the log."""
    cluster.link("silence", "n2", "n1", seconds=0)
    peer.send("INCR a", "INCR a", "INCR b")
    relay = relay_of(cluster)
    await eventually(lambda: relay._sent)
    arrived = frames.Frames()
    arrived.add(frames.INTERIM, relay._last_id, b"2", b":1\r\n:2\r\n")
    arrived.add(frames.INTERIM, relay._last_id, b"1", b":1\r\n")
    relay._take(arrived, None)
    cluster.lead("n3")
    await peer.expect_only(b":1\r\n:2\r\n:1\r\n")
    await peer.ask("GET a", "$-1")
