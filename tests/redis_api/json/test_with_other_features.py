"""Documents with the setting, the commands for all keys, users, notifications, caching, eviction and followers."""

import pytest

from elastickv.redis_api.codecs import rdb
from elastickv.redis_api.values.json.kind import KIND
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.examples import TURN_ON_MODULES
from tests.kit.clients.socket_client import connected
from tests.kit.eventually import eventually

TEXT = b'{"list":[1,2,3,4,5,6,7,8,9,10,11,12,13,14,15,16,17,18,19,20],"n":1}'


def traces_of_json(client):
    answers = [
        client.encoded(command.encode().split())
        for command in (
            "MODULE LIST", "HELLO 2", "INFO modules", "COMMAND INFO json.set", "COMMAND DOCS json.get",
            "COMMAND LIST", "COMMAND LIST FILTERBY MODULE ReJSON", "ACL CAT",
        )
    ]  # fmt: skip
    return {b"json" in answer.lower() for answer in answers}


def test_nothing_announces_json_while_it_is_off():
    client = DirectClient.alone()
    count = client.run("COMMAND", "COUNT")
    for value in ("no", "yes", "no"):
        client.run("CONFIG", "SET", "json-and-search", value)
        assert traces_of_json(client) == {value == "yes"}
        assert client.run("COMMAND", "COUNT") == count + (25 + 28 + 11) * (value == "yes")  # JSON.*, FT.* and BF.*
        # Dapr finds out about JSON in this way.
        start = b"ERR wrong number" if value == "yes" else b"ERR unknown command 'Json.get'"
        assert client.error("Json.get").startswith(start)
    assert b"CONFIG SET json-and-search yes" in client.error("JSON.SET", "key", "$", "1")
    assert b"CONFIG SET json-and-search yes" in client.eval_error("return redis.call('JSON.GET', 'key')")


def test_documents_stay_while_it_is_off(redis):
    redis.run("JSON.SET", "key", "$", TEXT)
    redis.run("CONFIG", "SET", "json-and-search", "no")
    assert b"json-and-search yes" in redis.error("RESTORE", "other", 0, redis.run("DUMP", "key"))
    redis.run(*TURN_ON_MODULES)
    assert redis.run("JSON.MGET", "key", "other", ".") == [TEXT, None]


@pytest.mark.usefixtures("any_layout")
def test_commands_for_all_keys(redis):
    redis.run("JSON.SET", "key", "$", TEXT)
    redis.run("SET", "text", "1")
    assert redis.run("TYPE", "key") == b"ReJSON-RL"
    assert redis.run("SCAN", 0, "TYPE", "ReJSON-RL") == [b"0", [b"key"]]
    assert redis.error("GET", "key").startswith(b"WRONGTYPE")
    assert redis.error("JSON.SET", "text", "$", "1").startswith(b"WRONGTYPE")
    redis.run("COPY", "key", "copy")
    redis.run("RESTORE", "restored", 0, redis.run("DUMP", "key"))
    redis.run("JSON.ARRPOP", "key", "list")
    redis.run("RENAME", "copy", "renamed")
    assert redis.run("JSON.MGET", "renamed", "restored", "text", ".") == [TEXT, TEXT, None]


@pytest.mark.usefixtures("any_layout")
def test_edits_keep_the_ttl(redis):
    redis.run("JSON.SET", "key", "$", "1")
    redis.run("PEXPIRE", "key", 100)
    redis.run("JSON.SET", "key", "$", TEXT)
    redis.run("JSON.ARRAPPEND", "key", "list", 21)
    assert redis.run("PTTL", "key") == 100
    redis.sleep(100)
    assert redis.run("JSON.GET", "key") is None
    assert redis.run("JSON.SET", "key", "$", "2", "NX") == b"OK"
    assert redis.run("PTTL", "key") == -1


def test_dump_has_the_module_type_of_redis(redis):
    redis.run("JSON.SET", "key", "$", "[1]")
    head = bytes.fromhex("8145e25238df912c")  # the nine letters ReJSON-RL
    assert redis.run("DUMP", "key") == rdb.dump_payload(7, [head, b"\x03\x05\x03[1]\x00"])
    assert b"invalid JSON" in redis.error("RESTORE", "new", 0, rdb.dump_payload(7, [head, b"\x03\x05\x02[1\x00"]))
    assert b"in version 0" in redis.error("RESTORE", "new", 0, rdb.dump_payload(7, [head, b"\x00\x02\x01\x00"]))


@pytest.mark.usefixtures("any_layout")
async def test_watchers_subscribers_and_caches_learn_of_an_edit(node, client):
    client.run(*TURN_ON_MODULES, "notify-keyspace-events", "Ed")
    client.ask("JSON.SET", "key", "$", TEXT)
    watcher, subscriber, cache = (DirectClient(node) for _ in range(3))
    subscriber.send("PSUBSCRIBE *")
    cache.send("HELLO 3", "CLIENT TRACKING ON", "JSON.GET key list[0]")
    watcher.send("WATCH key")
    assert client.send("JSON.NUMINCRBY key $.nothing 1", "JSON.DEL key $.nothing") == b"$2\r\n[]\r\n:0\r\n"
    assert watcher.send("MULTI", "EXEC", "WATCH key") == b"+OK\r\n*0\r\n+OK\r\n"
    client.send("JSON.SET key list[3] 0")
    assert watcher.send("MULTI", "EXEC") == b"+OK\r\n*-1\r\n"
    assert (await subscriber.later()).count(b"pmessage") == 1
    assert b"invalidate" in await cache.later()


async def test_users(node, client):
    client.run(*TURN_ON_MODULES)
    client.run("JSON.SET", "own:1", "$", "1")
    client.run("ACL", "SETUSER", "reader", "on", ">x", "~own:*", "+@json", "-@write")
    reader = DirectClient(node)
    assert reader.send("AUTH reader x", "JSON.GET own:1") == b"+OK\r\n$1\r\n1\r\n"
    for command in ("JSON.SET own:1 $ 2", "JSON.MGET own:1 other $", "JSON.DEBUG MEMORY other", "GET own:1"):
        assert reader.send(command).startswith(b"-NOPERM"), command


@pytest.mark.usefixtures("any_layout")
def test_an_evicted_document_leaves_nothing(redis):
    redis.run("JSON.SET", "key", "$", TEXT)
    database = redis.databases.numbered[0]
    assert database.evict(database.physical(b"key"), volatile=False) > 0
    while redis.databases.purge(1000):
        redis.store.settle()
    assert (redis.run("DBSIZE"), redis.stored_elements()) == (0, 0)


async def test_the_setting_is_for_all_nodes(cluster):
    async with connected(cluster.nodes["n2"].port) as one, connected(cluster.nodes["n3"].port) as other:
        await one.ask(" ".join(TURN_ON_MODULES), "+OK")
        await one.ask("JSON.SET key $ [1]", "+OK")
        await eventually(lambda: cluster.nodes["n3"].server.router.has_modules)
        await other.ask("JSON.ARRLEN key", ":1")


def test_compare_accepts_what_servers_write_differently():
    assert KIND.same(b'{"a":2,"b":"\\u00e4"}', '{"b":"ä","a":2.0}'.encode(), 0)
    assert not KIND.same(b"[1]", b"[true]", 0)
