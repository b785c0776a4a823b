"""The conditions of SET, DELIFEQ, DELEX, DIGEST, MSETEX and INCREX. tests/conformance compares random calls, too."""

import asyncio

import pytest

from elastickv.redis_api.codecs.resp import encode_command
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.resp import SYNTAX
from tests.kit.clients.socket_client import BlockingClient
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.references.redis_server import Server, running_redis_server

DIGEST_OF_3 = "7324dc1e7e9474f0"
"""The reply of Redis 8.8."""


@pytest.mark.parametrize(
    ("condition", "if_3", "if_other", "if_missing"),
    [
        ("IFEQ 3", True, False, False),
        ("IFNE 3", False, True, True),
        (f"IFDEQ {DIGEST_OF_3.upper()}", True, False, False),
        (f"IFDNE {DIGEST_OF_3}", False, True, True),
    ],
)
def test_conditions(redis: DirectClient, condition: str, if_3: bool, if_other: bool, if_missing: bool) -> None:
    for old, holds in ((b"3", if_3), (b"33", if_other)):
        redis.run("MSET", "a", old, "b", old)
        assert redis.run("SET", "a", "new", *condition.split()) == (b"OK" if holds else None)
        assert redis.run("DELEX", "b", *condition.split()) == holds
        assert redis.run("MGET", "a", "b") == ([b"new", None] if holds else [old, old])
    redis.run("MSETEX", 2, "a", 3, "b", 3, "PX", 10)
    redis.sleep(10)
    assert redis.run("SET", "a", "new", *condition.split()) == (b"OK" if if_missing else None)
    assert redis.run("DELEX", "b", *condition.split()) == 0


@pytest.mark.parametrize("options", ["IFNE 1 NX", "XX IFNE 1", "IFNE 1 IFNE 2", "IFEQ 1 IFDNE 2", "IFDEQ"])
def test_set_takes_one_condition(redis: DirectClient, options: str) -> None:
    assert redis.error("SET", "a", 1, *options.split()) == SYNTAX


def test_a_digest_has_16_digits(redis: DirectClient) -> None:
    redis.run("SET", "a", 3)
    assert redis.run("DIGEST", "a") == DIGEST_OF_3.encode()
    assert redis.error("SET", "a", 4, "IFDNE", "abc", "GET") == b"ERR must be exactly 16 hexadecimal characters"
    assert redis.run("GET", "a") == b"3"


def test_msetex_with_a_time_in_the_past_deletes(redis: DirectClient) -> None:
    redis.run("SET", "a", 1)
    assert redis.run("MSETEX", 2, "a", 2, "b", 2, "PXAT", 1) == 1
    assert redis.run("EXISTS", "a", "b") == 0


def test_increx_limits_a_rate(redis: DirectClient) -> None:
    replies = []
    for _ in range(5):
        replies.append(redis.run(*["INCREX", "hits", "BYINT", "2", "UBOUND", "5", "PX", "1000", "ENX"]))
        redis.sleep(300)
    assert replies == [[2, 2], [4, 2], [4, 0], [4, 0], [2, 2]]
    assert redis.run(*["INCREX", "hits", "BYINT", "9", "UBOUND", "5", "SATURATE"]) == [5, 3]
    assert redis.run("PTTL", "hits") == 700


@pytest.mark.parametrize(
    "command",
    ["SET a 2 IFEQ 2", "DELIFEQ a 2", "DELEX a IFNE 1", "MSETEX 2 b 1 a 2 NX", "INCREX a UBOUND 1 EX 9"],
)
async def test_a_refused_change_does_not_disturb_watch(node: RedisNode, command: str) -> None:
    wire = b"SET a 1\r\nWATCH a b\r\n%b\r\nMULTI\r\nGET a\r\nEXEC\r\n" % command.encode()
    replies = await asyncio.to_thread(BlockingClient(node.port).exchange, wire)
    assert replies.endswith(b"+QUEUED\r\n*1\r\n$1\r\n1\r\n")


_ACCESS = """ACL SETUSER w on nopass +@all %W~a %W~b|ACL SETUSER r on nopass +@all %R~a"""
_OF_VALKEY = f"""SET a 1 EX 100|SET a 2 IFEQ 1 KEEPTTL|SET a 3 IFEQ 1|SET a 3 KEEPTTL|SET a 4 IFEQ 3 PXAT 1
SET a 1 PXAT 1
MSETEX 2 a 1 b 2 EX 100|MSETEX 2 a 1 b 2 XX KEEPTTL|MSETEX 2 a 1 c 2 NX|DELIFEQ a 2|DELIFEQ a 1|GETEX b PXAT 1
COMMAND GETKEYSANDFLAGS MSETEX 2 a 1 b 2 NX|COMMAND GETKEYS MSETEX 2 a 1 b|COMMAND GETKEYS MSETEX 2 a 1
COMMAND GETKEYSANDFLAGS ZUNIONSTORE a 2 b c|COMMAND GETKEYSANDFLAGS SET a 1 IFEQ 1|{_ACCESS}
AUTH w x|SET a 1|SET a 2 IFEQ 1|SET a 2 GET|MSETEX 2 a c b c|MSETEX 2 a 1 c 1|DELIFEQ a c|BITFIELD a GET u1 0
AUTH r x|BITFIELD a GET u1 0|BITFIELD a SET u1 0 0|DELIFEQ a 1"""
_OF_REDIS = f"""INCREX a|INCREX a EX 100|INCREX a BYFLOAT 1 EX 200 ENX|INCREX a UBOUND 0 PERSIST|INCREX a PERSIST
INCREX a PERSIST|INCREX a PXAT 1|INCREX a PXAT 1|DIGEST a|SET a 1 IFNE 1|DELEX a IFEQ 2|DELEX a IFEQ 1|SET b 1|DELEX b
COMMAND GETKEYSANDFLAGS DELEX a|COMMAND GETKEYSANDFLAGS DELEX a IFEQ 1|{_ACCESS}
AUTH w x|INCREX a|DIGEST a|DELEX a IFEQ 1|AUTH r x|DIGEST a|DELEX a"""


@pytest.mark.parametrize(
    ("server", "commands"), [(Server.VALKEY, _OF_VALKEY), (Server.REDIS_8, _OF_REDIS)], ids=["valkey", "redis"]
)
async def test_events_keys_and_permissions_are_those_of_the_reference(
    node: RedisNode, server: Server, commands: str
) -> None:
    wire = b"".join(encode_command(line.encode().split()) for line in commands.replace("\n", "|").split("|"))

    def play(port: int) -> tuple[bytes, list[bytes]]:
        listener = BlockingClient(port)
        listener.many([b"CONFIG SET notify-keyspace-events EAnm".split(), [b"PSUBSCRIBE", b"*"]])
        replies = BlockingClient(port).exchange(wire)
        BlockingClient(port).exchange(b"SET end 1\r\n")
        events = [listener.next()]
        while not events[-1].endswith(b"\r\nend\r\n"):
            events.append(listener.next())
        listener.close()
        return replies, events

    with running_redis_server(server=server) as reference:
        replies, events = await asyncio.to_thread(play, reference.port)
    assert b"NOPERM" in replies
    assert len(events) > 10
    assert await asyncio.to_thread(play, node.port) == (replies, events)
