"""Commands with very many words, and users with very many rules, take many turns of the event loop on each node.

The steps are small here, and a slice ends after each of them. The tests count turns instead of measuring them.
"""

import asyncio

import pytest

from elastickv.redis_api.codecs.resp import encode_command, encode_in_steps
from tests.kit.eventually import eventually
from tests.kit.thresholds import set_thresholds

KEYS = [f"key:{number:03}" for number in range(200)]
XREAD = ["XREAD", "BLOCK", "0", "STREAMS", *KEYS, *["$"] * len(KEYS)]
ENTRY = [[KEYS[-1].encode(), [[b"1-1", [b"f", b"v"]]]]]
STEP_WORDS, STEP_BYTES, STEP_RULES = 10, 100, 10
XREAD_BYTES = len(encode_command([word.encode() for word in XREAD]))
PATTERNS = [f"~{key}" for key in KEYS]
RULES = {
    "keys": PATTERNS,
    "passwords": [f">{key}" for key in KEYS],
    "first arguments": [f"+select|{number}" for number in range(len(KEYS))],
    "selectors": [f"({pattern} +get)" for pattern in PATTERNS],
    "one selector": [f"({' '.join(PATTERNS)})"],
}


@pytest.fixture(autouse=True)
def small_steps():
    set_thresholds(step_command_words=STEP_WORDS, step_command_bytes=STEP_BYTES, step_rules=STEP_RULES)
    set_thresholds(watched_singly=20, many_arguments=20, piece_bytes=1000, slice_ns=0, units_between_pauses=1)


@pytest.fixture
async def peer(cluster):
    """A client of the follower n2, whose stream is open."""
    async with cluster.client("n2") as client:
        await client.call("DEL", "nothing")
        yield client


@pytest.fixture
async def other(cluster):
    async with cluster.client("n1") as client:
        yield client


async def count_turns(condition, *, until):
    """Return in how many turns of the event loop the condition holds."""
    turns = 0
    async with asyncio.timeout(60):
        while not until():
            turns += bool(condition())
            await asyncio.sleep(0)
    return turns


async def first_turn_with(condition):
    await count_turns(bool, until=condition)


def state_of(cluster, name):
    return cluster.nodes[name].server.state


def is_blocked(cluster):
    return len(cluster.nodes["n1"].server.hub.blocking) == 1


def connection_at_follower(cluster):
    return next(iter(cluster.nodes["n2"].server.hub.clients.values())).link


def parses_answer(cluster):
    """The follower has a command whose request the relay has finished."""
    return connection_at_follower(cluster).forwarder.waits_for_keys and not cluster.nodes["n2"].relay.client._sent


@pytest.mark.parametrize("count", [1, STEP_WORDS, STEP_WORDS + 1, 5 * STEP_WORDS])
def test_the_steps_of_an_encoding_give_the_command(count):
    argv = [b"%d%%b\r\n" % number for number in range(count)]
    assert b"".join(encode_in_steps(argv)) == encode_command(argv)


@pytest.mark.parametrize("before", [[], ["SET a 1"]], ids=["first", "second"])
async def test_the_follower_encodes_a_long_command_in_many_turns(cluster, peer, before):
    backlog = connection_at_follower(cluster).backlog
    peer.send(*before, " ".join(["DEL", *KEYS]), "PING")  # without PING, the input itself would be forwarded
    replies = asyncio.create_task(peer.expect_only(b"+OK\r\n" * len(before) + b":0\r\n+PONG\r\n"))

    def waits_only_for_its_encoding():
        return backlog and not cluster.nodes["n2"].relay.client._sent

    assert await count_turns(waits_only_for_its_encoding, until=replies.done) >= len(KEYS) // STEP_WORDS
    await replies


async def test_each_node_parses_a_long_command_in_many_turns(cluster, peer, other):
    reply = asyncio.create_task(peer.call(*XREAD))
    queue = cluster.nodes["n1"].relay.server.queue
    assert await count_turns(lambda: queue, until=lambda: is_blocked(cluster)) >= XREAD_BYTES // STEP_BYTES // 3
    added = asyncio.create_task(other.call("XADD", KEYS[-1], "1-1", "f", "v"))
    assert await count_turns(lambda: parses_answer(cluster), until=reply.done) >= XREAD_BYTES // STEP_BYTES
    assert (await added, await reply) == (b"1-1", ENTRY)


async def test_the_job_of_a_blocking_command_encodes_it_for_the_follower(cluster, peer):
    peer.send(" ".join(XREAD))
    await eventually(lambda: is_blocked(cluster))
    (session,) = cluster.nodes["n1"].server.hub.clients.remote.values()
    assert len(session.blocked.first.encoded) > len(XREAD) // STEP_WORDS
    assert b"".join(session.blocked.first.encoded) == encode_command(session.blocked.argv)


async def test_a_client_that_leaves_while_the_leader_parses_does_not_wait_there(cluster, peer):
    peer.send(" ".join(XREAD))
    await first_turn_with(lambda: cluster.nodes["n1"].relay.server.queue)
    peer.abort()
    await eventually(lambda: not cluster.nodes["n2"].server.hub.clients)
    async with cluster.client("n2") as later:
        assert await later.call("DEL", "nothing") == 0
    await eventually(lambda: not (is_blocked(cluster) or cluster.nodes["n1"].server.hub.clients.remote))


@pytest.mark.parametrize("leader", ["n2", "n3"])
async def test_the_leader_may_change_while_the_follower_parses(cluster, peer, other, leader):
    reply = asyncio.create_task(peer.call(*XREAD))
    await eventually(lambda: is_blocked(cluster))
    other.send(f"XADD {KEYS[-1]} 1-1 f v")
    await first_turn_with(lambda: parses_answer(cluster))
    cluster.lead(leader)
    assert await reply == ENTRY


async def test_a_client_can_be_unblocked_while_the_follower_parses(cluster, peer, other):
    reply = asyncio.create_task(peer.call(*XREAD))
    await eventually(lambda: is_blocked(cluster))
    other.send(f"XGROUP CREATE {KEYS[0]} group 0 MKSTREAM")
    await first_turn_with(lambda: parses_answer(cluster))
    connection_at_follower(cluster).unblock_at_leader(b"TIMEOUT")
    assert await reply is None
    assert await peer.call("DEL", KEYS[0]) == 1


@pytest.mark.parametrize("rules", RULES.values(), ids=RULES)
async def test_each_node_parses_the_rules_of_a_user_in_many_turns(cluster, peer, other, rules):
    """The rules of earlier commands are parsed again, too."""
    leader, follower = state_of(cluster, "n1"), state_of(cluster, "n3")
    for words in (rules, ["on"]):
        reply = asyncio.create_task(peer.call("ACL", "SETUSER", "large", *words))
        of_leader, of_follower = await asyncio.gather(
            count_turns(lambda: leader.jobs.writer, until=reply.done),
            count_turns(lambda: follower.users.is_behind, until=reply.done),
        )
        assert await reply == b"OK"
        assert of_leader >= len(KEYS)
        assert of_follower >= len(KEYS) // STEP_RULES
        assert state_of(cluster, "n2").users.get(b"large") == leader.users.get(b"large")
    assert await peer.call("ACL", "LIST") == await other.call("ACL", "LIST")


@pytest.mark.parametrize("command", [("GET", "a"), ("PING",)])
async def test_a_follower_checks_no_permission_while_it_parses(cluster, peer, other, command):
    set_thresholds(step_rules=1)
    await peer.call("ACL", "SETUSER", "app", "on", "nopass", "~a", "+@all")
    await peer.call("AUTH", "app", "any")
    await other.call("ACL", "SETUSER", "app", "-@all", *PATTERNS)
    assert state_of(cluster, "n2").users.is_behind
    assert str(await peer.call(*command)).startswith("NOPERM")


async def test_a_follower_applies_the_changes_of_users_in_their_order(cluster, peer, other):
    set_thresholds(step_rules=1)
    await peer.call("ACL", "SETUSER", "app", "on", "nopass", "+@all")
    await peer.call("AUTH", "app", "any")
    await other.call("ACL", "SETUSER", "large", *PATTERNS)
    set_thresholds(slice_ns=10**9)
    await other.call("ACL", "DELUSER", "app")
    await other.call("ACL", "SETUSER", "app", "on", "nopass", "+@all")
    users = state_of(cluster, "n2").users
    assert users.is_behind
    await users.wait_until_parsed()
    assert await peer.reader.read() == b"", "its user was deleted in between"
    assert list(users.all) == [b"app", b"default", b"large"]


async def test_a_new_leader_and_a_new_process_have_all_users_at_once(cluster, other):
    set_thresholds(step_rules=1)
    await other.call("ACL", "SETUSER", "large", *PATTERNS)
    users = state_of(cluster, "n2").users
    assert users.is_behind
    cluster.lead("n2")
    assert not users.is_behind
    assert len(users.get(b"large").root.keys) == len(KEYS)
    await cluster.restart("n3")
    assert state_of(cluster, "n3").users.get(b"large") == users.get(b"large")
