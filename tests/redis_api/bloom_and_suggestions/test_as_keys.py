"""Both types with the commands for all keys, upgrades, users and followers."""

from typing import NamedTuple

import pytest

from elastickv.tools.migration.pieces import Pieces
from elastickv.tools.migration.rdb_file import Key, LargeKey
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.examples import TURN_ON_MODULES
from tests.kit.clients.socket_client import connected
from tests.kit.eventually import eventually


class Type(NamedTuple):
    name: bytes
    category: str
    add: str
    read: str
    found: list


pytestmark = pytest.mark.parametrize(
    "type",
    [
        Type(b"MBbloom--", "bloom", "BF.ADD {} {}", "BF.MEXISTS {} a ab ac", [1, 1, 0]),
        Type(b"trietype0", "search", "FT.SUGADD {} {} 1 PAYLOAD p", "FT.SUGGET {} a", [b"a", b"ab"]),
    ],
    ids=["bloom", "suggestions"],
)


@pytest.mark.parametrize("key", ["key", "k" * 500], ids=["short", "long"])
def test_commands_for_all_keys(redis, type, key):
    redis.run(*type.add.format(key, "a").split())
    redis.run("PEXPIRE", key, 100)
    redis.run(*type.add.format(key, "ab").split())
    assert (redis.run("TYPE", key), redis.run("PTTL", key)) == (type.name, 100)
    assert redis.run("SCAN", 0, "TYPE", type.name) == [b"0", [key.encode()]]
    assert redis.error("GET", key).startswith(b"WRONGTYPE")
    redis.run("COPY", key, "copy")
    redis.run("RESTORE", "restored", 0, redis.run("DUMP", key))
    redis.run(*type.add.format(key, "ac").split())
    redis.run("RENAME", "copy", "renamed")
    assert [redis.run(*type.read.format(name).split()) for name in ("renamed", "restored")] == [type.found] * 2
    redis.run("SET", "restored", "text")
    redis.run("DEL", "renamed")
    redis.sleep(100)
    while redis.databases.expire_due(10) + redis.databases.purge(1000):
        redis.store.settle()
    assert (redis.run("DBSIZE"), redis.stored_elements()) == (1, 0)


def test_the_pieces_of_import_and_undo_make_the_same_value(redis, type):
    for number in range(120):
        redis.run(*type.add.format("key", f"Item{number}").split())
    payload = redis.run("DUMP", "key")
    pieces = Pieces(LargeKey.of(Key(0, b"copy", payload, 0)), 1 << 20)
    for command in pieces:
        redis.run(*command)
    assert (redis.run("DUMP", "copy"), redis.run(*pieces.length_command)) == (payload, pieces.elements)


async def test_users_watchers_and_subscribers(node, client, type):
    client.run(*TURN_ON_MODULES, "notify-keyspace-events", "Ed")
    client.run("ACL", "SETUSER", "reader", "on", ">x", "~own", f"+@{type.category}", "-@write")
    reader, watcher, subscriber = (DirectClient(node) for _ in range(3))
    assert reader.send("AUTH reader x", type.read.format("own")).startswith(b"+OK\r\n*")
    for command in (type.add.format("own", "a"), type.read.format("other")):
        assert reader.send(command).startswith(b"-NOPERM")
    client.send(type.add.format("own", "a"))
    watcher.send("WATCH own")
    subscriber.send("PSUBSCRIBE *")
    client.send(type.add.format("own", "b"))
    assert watcher.send("MULTI", "EXEC") == b"+OK\r\n*-1\r\n"
    assert type.add.split()[0].lower().encode() in await subscriber.later()


async def test_followers(cluster, type):
    async with connected(cluster.nodes["n2"].port) as writer, connected(cluster.nodes["n3"].port) as reader:
        await writer.call(*TURN_ON_MODULES)
        await eventually(lambda: cluster.nodes["n3"].server.router.has_modules)
        read = type.read.format("key").split()
        for item in ("a", "ab"):
            await writer.call(*type.add.format("key", item).split())
            assert (await reader.call(*read) == type.found) == (item == "ab")
        assert read[0].encode() in cluster.nodes["n3"].server.state.routes.readable
