"""Fields of hashes expire. Replies and errors while no time passes are compared with Valkey in tests/conformance."""

from __future__ import annotations

import asyncio
from random import Random

import pytest

from elastickv.errors import NotServing
from elastickv.kv.keyspace import ELEMENT, FIELD_EXPIRY, prefix_end
from elastickv.redis_api.commands import COMMANDS
from elastickv.redis_api.values import field_expiry
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.resp import Word, words
from tests.kit.clients.socket_client import BlockingClient
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.references.redis_server import RedisReference
from tests.kit.thresholds import SMALL_TREES, set_thresholds

Model = dict[bytes, dict[bytes, tuple[bytes, int]]]
"""Key -> field -> (value, deadline or 0)."""

KEYS = (b"a", b"b", b"long" * 120)
FIELDS = (*(b"f%d" % number for number in range(60)), b"", b"x" * 500)


@pytest.fixture(params=[8192, 300, 0], ids=["inline", "both", "split"])
def client(request: pytest.FixtureRequest) -> DirectClient:
    client = DirectClient.alone()
    THRESHOLDS.inline_bytes = request.param
    set_thresholds(**SMALL_TREES)
    return client


def named(*fields: Word) -> list[Word]:
    return ["FIELDS", len(fields), *fields]


def set_fields(client: DirectClient, key: Word, lifetime: int, *fields: Word) -> None:
    pairs = [word for field in fields for word in (field, "1")]
    assert client.run("HSETEX", key, *(["PX", lifetime] if lifetime else []), "FIELDS", len(fields), *pairs) == 1


def sweep(client: DirectClient, hashes: int = 100, fields: int = 1000) -> int:
    return client.store.run(lambda _: field_expiry.expire_due(client.databases, hashes, fields))


def wait(client: DirectClient, milliseconds: int) -> None:
    client.store.clock.advance(milliseconds / 1000)
    client.store.view.now_ms = client.store.clock.wall_ms()


def stored(client: DirectClient, prefix: bytes) -> int:
    return len(list(client.store.view.scan(prefix, prefix_end(prefix))))


def change(client: DirectClient, model: Model, rng: Random) -> None:
    """Execute a random write on the server and on the model."""
    run, key, other = client.run, rng.choice(KEYS), rng.choice(KEYS)
    fields = rng.sample(FIELDS, rng.choice((1, 2, 30)))
    pairs = [word for field in fields for word in (field, b"7")]
    deadline = client.now_ms + rng.choice((1, 2, 5, 30, 200))
    present = model.setdefault(key, {})
    found = [field for field in fields if field in present]
    match rng.randrange(12):
        case 0:
            assert run("HSET", key, *pairs) == len(fields) - len(found)
            present.update(dict.fromkeys(fields, (b"7", 0)))
        case 1 | 2 | 3:
            assert run("HSETEX", key, "PXAT", deadline, "FIELDS", len(fields), *pairs) == 1
            present.update(dict.fromkeys(fields, (b"7", deadline)))
        case 4 | 5:
            assert run("HPEXPIREAT", key, deadline, *named(*fields)) == [1 if one in found else -2 for one in fields]
            present.update({field: (present[field][0], deadline) for field in found})
        case 6:
            assert run("HPERSIST", key, *named(*fields)).count(1) == sum(present[field][1] > 0 for field in found)
            present.update({field: (present[field][0], 0) for field in found})
        case 7:
            assert run("HGETDEL", key, *named(*fields)) == [present.pop(field, (None,))[0] for field in fields]
        case 8:
            value, kept = present.get(fields[0], (b"0", 0))
            assert run("HINCRBY", key, fields[0], 1) == int(value) + 1
            present[fields[0]] = (b"%d" % (int(value) + 1), kept)
        case 9 if present:
            run("RENAME", key, other)
            model[other] = model.pop(key)
        case 10 if present and key != other:
            assert run("COPY", key, other, "REPLACE") == 1
            model[other] = dict(present)
        case 11 if rng.random() < 0.3:
            assert run("DEL", key) == bool(model.pop(key))


def compare(client: DirectClient, model: Model, key: bytes) -> None:
    run, present = client.run, model.get(key, {})
    values = {field: value for field, (value, _) in present.items()}
    assert (run("HGETALL", key), run("HLEN", key)) == (values, len(values))
    assert run("HMGET", key, *FIELDS) == list(map(values.get, FIELDS))
    assert run("HPEXPIRETIME", key, *named(*FIELDS)) == [present.get(field, (b"", -2))[1] or -1 for field in FIELDS]
    assert sorted(run("HSCAN", key, 0, "COUNT", 100, "NOVALUES")[1]) == sorted(values)
    drawn = run("HRANDFIELD", key, 1) + run("HRANDFIELD", key, -3) + run("HRANDFIELD", key, 100)
    assert (set(drawn), len(drawn)) == (set(values), len(values) + 4 * bool(values))
    assert run("TYPE", key) == (b"hash" if values else b"none")
    keys = sorted(key for key, fields in model.items() if fields)
    assert sorted(run("KEYS", "*")) == sorted(run("SCAN", 0)[1]) == keys


def test_no_reply_shows_a_field_from_its_deadline_on(client: DirectClient) -> None:
    rng = Random(THRESHOLDS.inline_bytes)
    model: Model = {}
    for _ in range(200):
        change(client, model, rng)
        wait(client, rng.choice((0, 0, 1, 1, 4, 20)))
        for key, fields in model.items():
            model[key] = {field: one for field, one in fields.items() if not 0 < one[1] <= client.now_ms}
        if rng.random() < 0.15:
            sweep(client, 2, rng.choice((3, 50)))
        if rng.random() < 0.1:
            client.databases.trees.clear()
            client.databases.load()
        compare(client, model, rng.choice(KEYS))
    while sweep(client):
        pass
    timed = sum(any(deadline for _, deadline in fields.values()) for fields in model.values())
    assert stored(client, FIELD_EXPIRY) == client.call.db.with_field_deadlines == timed
    assert client.run("DBSIZE") == sum(map(bool, model.values()))
    client.run("DEL", *KEYS)
    client.databases.purge(100_000)
    assert stored(client, ELEMENT) == stored(client, FIELD_EXPIRY) == 0


def test_a_hash_is_gone_with_its_last_field(client: DirectClient) -> None:
    run = client.run
    run("RPUSH", "list", "h")
    set_fields(client, "h", 5, "early")
    set_fields(client, "h", 10, "late")
    run("PEXPIRE", "h", 1000)
    wait(client, 9)
    assert run("SORT", "list", "BY", "nosort", "GET", "*->early", "GET", "*->late") == [None, b"1"]
    assert (run("EXISTS", "h"), run("PTTL", "h"), run("HPTTL", "h", *named("early", "late"))) == (1, 991, [-2, 1])
    wait(client, 1)
    assert (run("EXISTS", "h"), run("PTTL", "h"), run("GET", "h"), run("DUMP", "h")) == (0, -2, None, None)
    assert {run("RANDOMKEY") for _ in range(10)} == {b"list"}
    assert (run("SADD", "h", "member"), run("PTTL", "h"), run("DBSIZE")) == (1, -1, 2)
    assert (client.databases.expired_fields, client.databases.expired, stored(client, FIELD_EXPIRY)) == (2, 0, 0)


@pytest.mark.parametrize("command", ["MOVE h 1", "COPY h h DB 1", "SWAPDB 0 1"])
def test_deadlines_move_to_another_database(client: DirectClient, command: str) -> None:
    set_fields(client, "h", 10, "a")
    set_fields(client, "h", 20, "b")
    client.run(*command.split())
    client.run("DEL", "h")
    client.databases.purge(1000)
    client.select(1)
    wait(client, 10)
    assert sweep(client) == 1
    assert client.run("HPTTL", "h", *named("a", "b")) == [-2, 10]
    assert [one.with_field_deadlines for one in client.databases.numbered[:2]] == [0, 1]


@pytest.mark.parametrize("command", ["FLUSHALL", "SET h text", "PEXPIRE h 1", "HPERSIST h FIELDS 1 a", "evict"])
def test_nothing_is_left_of_the_deadlines(client: DirectClient, command: str) -> None:
    db, clearing = client.call.db, client.databases.clearing
    set_fields(client, "h", 10, "a")
    assert db.evict(db.physical(b"h"), volatile=False) if command == "evict" else client.run(*command.split())
    wait(client, 10)
    client.databases.expire_due(10)
    sweep(client)
    while clearing.purge(1000):
        pass
    client.store.settle()
    client.databases.load()
    remaining = int(command.startswith("HPERSIST") and not THRESHOLDS.inline_bytes)
    assert (stored(client, ELEMENT), stored(client, FIELD_EXPIRY), db.with_field_deadlines) == (remaining, 0, 0)


def test_events_of_fields_that_expire(client: DirectClient) -> None:
    for lifetime, field in enumerate("abcd", start=1):
        set_fields(client, "h", lifetime, field)
    seen: list[bytes] = []
    client.databases.listener = lambda _db, _class, event, _key: seen.append(event)
    wait(client, 1)
    assert client.run("HSETNX", "h", "a", "new") == 1
    assert client.run("HDEL", "h", "a") == 1
    wait(client, 2)
    assert (sweep(client), sweep(client)) == (2, 0)
    wait(client, 1)
    assert (sweep(client), client.run("DBSIZE")) == (1, 0)
    assert seen == [b"hexpired", b"hset", b"hdel", b"hexpired", b"hexpired", b"del"]
    assert client.databases.expired_fields == 4


async def test_commands_have_the_events_of_valkey(redis_reference: RedisReference) -> None:
    commands = (
        "FLUSHALL; CONFIG SET notify-keyspace-events EAnm; HELLO 3; PSUBSCRIBE *; HSET h a 1 b 2 c 3 d 4;"
        "HEXPIRE h 99 XX FIELDS 1 a; HEXPIREAT h 4102444800 FIELDS 2 a x; HEXPIREAT h 4102444800 FIELDS 1 a;"
        "HPERSIST h FIELDS 1 a; HPERSIST h FIELDS 1 a; HGETEX h EX 99 FIELDS 1 a; HGETEX h PERSIST FIELDS 1 a;"
        "HGETEX h EX 0 FIELDS 1 a; HGETEX x EX 9 FIELDS 1 a; HTTL x FIELDS 1 a; HGETDEL h FIELDS 2 b x;"
        "HEXPIRE h 0 FIELDS 2 c d; HSETEX h EX 0 FIELDS 1 a 1; HSETEX h EX 99 FIELDS 1 a 1;"
        "HSETEX h KEEPTTL FIELDS 1 a 2; HSETEX h EX 0 FIELDS 1 b 1; HSETEX h FNX FIELDS 1 a 1; HGETDEL h FIELDS 1 a;"
        "CONFIG SET notify-keyspace-events ''; ECHO end;"
    )

    def listen(port: int) -> bytes:
        wire = BlockingClient(port).exchange(commands.replace(";", "\r\n").encode(), until=b"end\r\n")
        return wire[wire.index(b"psubscribe") :]

    async with RedisNode() as node:
        ours, theirs = [await asyncio.to_thread(listen, port) for port in (node.port, redis_reference.port)]
    assert theirs.count(b"hexpired") == 4
    assert [line for line in ours.split() if b"__:" in line] == [line for line in theirs.split() if b"__:" in line]


def test_a_follower_leaves_expired_fields_to_the_leader(client: DirectClient) -> None:
    set_fields(client, "h", 10, "early")
    set_fields(client, "h", 20, "late")
    client.store.view.writable = False

    def read(command: str) -> object:
        client.call.argv = words(*command.split())
        return COMMANDS[command.split(maxsplit=1)[0]].handler(client.call)

    assert read("hlen h") == 2
    wait(client, 10)
    assert (read("hget h late"), read("exists h")) == (b"1", 1)
    for command in ("hget h early", "httl h FIELDS 1 early", "hlen h", "hgetall h", "hscan h 0", "hrandfield h"):
        with pytest.raises(NotServing):
            read(command)
    wait(client, 10)
    with pytest.raises(NotServing):
        read("exists h")


def test_a_transaction_fails_if_a_field_has_expired_since_watch(client: DirectClient) -> None:
    def succeeds_after(milliseconds: int) -> bool:
        client.run("WATCH", "h")
        wait(client, milliseconds)
        client.run("MULTI")
        return client.run("EXEC") == []

    set_fields(client, "h", 10, "early")
    set_fields(client, "h", 20, "late")
    assert [succeeds_after(one) for one in (9, 1, 9, 1, 1)] == [True, False, True, False, True]


def test_commands_that_change_nothing_write_nothing(client: DirectClient) -> None:
    set_fields(client, "h", 1, "gone")
    set_fields(client, "h", 0, "lasting")
    deadline = client.now_ms + 99
    set_fields(client, "h", 99, "a")
    wait(client, 1)
    before = dict(client.store.engine.data)
    client.store.view.most_bytes = 0  # no record can be stored
    client.run("HPEXPIREAT", "h", deadline, *named("a", "gone"))
    client.run("HEXPIRE", "h", 5, "NX", *named("a"))
    client.run("HPERSIST", "h", *named("lasting", "gone"))
    client.run("HGETEX", "h", *named("a"))
    client.run("HGETDEL", "h", *named("gone"))
    assert client.store.engine.data == before


def test_restore_leaves_out_the_fields_that_have_expired(client: DirectClient) -> None:
    set_fields(client, "h", 10, "early")
    set_fields(client, "h", 20, "late")
    payload = client.run("DUMP", "h")
    wait(client, 10)
    client.run("RESTORE", "copy", 500, payload)
    assert (client.run("HPTTL", "copy", *named("early", "late")), client.run("PTTL", "copy")) == ([-2, 10], 500)
    wait(client, 10)
    client.run("SET", "copy", "text")
    client.run("RESTORE", "copy", 0, payload, "REPLACE")
    assert client.run("EXISTS", "copy") == 0


def test_a_large_hash_is_read_and_cleared_in_small_steps(monkeypatch: pytest.MonkeyPatch) -> None:
    client = DirectClient.alone()
    reads = []
    for number in range(4):
        set_fields(client, "h", 10 + number // 2, *(f"{number}:{each}" for each in range(1000)))
    plain = [f"plain:{each}" for each in range(1000)]
    set_fields(client, "h", 0, *plain)
    assert client.run("MEMORY", "USAGE", "h") > 5000 * 110 + 4000 * 150
    wait(client, 10)
    engine, get = client.store.engine, client.store.engine.get
    monkeypatch.setattr(engine, "get", lambda key: reads.append(key) or get(key))
    client.store.view.use_flushed(engine)
    client.databases.trees.clear()
    assert (client.run("HLEN", "h"), client.run("HEXPIRE", "h", 99, *named("0:5", "3:5"))) == (3000, [-2, 1])
    assert {field[:1] for field in client.run("HRANDFIELD", "h", 30)} <= {b"2", b"3", b"p"}
    assert len(reads) < 300
    assert [sweep(client, fields=900) for _ in range(4)] == [900, 900, 200, 0]
    assert client.run("HLEN", "h") == 3000


def test_a_step_rewrites_only_a_few_large_records() -> None:
    client = DirectClient.alone()
    for key in range(20):
        set_fields(client, key, 0, "x" * 7000)
        set_fields(client, key, 10, "a")
    wait(client, 10)
    assert sweep(client, fields=100) >= 100
    assert client.databases.expired_fields == 4
    sweep(client)
    assert client.databases.expired_fields == 20


def test_info_counts_hashes_with_deadlines_and_expired_fields() -> None:
    client = DirectClient.alone()
    set_fields(client, "h", 10, "a", "b")
    client.run("HEXPIRE", "h", 0, *named("a"))
    lines = client.run("INFO", "stats", "keyspace").split()
    assert {b"expired_fields:1", b"db0:keys=1,expires=0,avg_ttl=0,keys_with_volatile_items=1"} <= set(lines)


async def test_the_leader_removes_expired_fields_by_itself() -> None:
    node = RedisNode()
    client = DirectClient(node)
    set_fields(client, "h", 10, "a")
    assert await node.server.housekeeping.expire(10) == 0
    wait(client, 10)
    assert await node.server.housekeeping.expire(10) == 1
    assert client.run("DBSIZE") == 0


@pytest.mark.parametrize("options", [("EXAT", 1), ("PX", 1), ("PERSIST",)])
def test_a_user_who_may_only_read_cannot_change_deadlines(redis: DirectClient, options: tuple[str | int, ...]) -> None:
    redis.run("HSETEX", "h", "EX", 100, "FIELDS", 1, "f", "v")
    redis.run("ACL", "SETUSER", "reader", "on", "nopass", "+@all", "%R~*")
    redis.run("AUTH", "reader", "any")
    assert redis.error("HGETEX", "h", *options, "FIELDS", 1, "f") == b"NOPERM No permissions to access a key"
    assert redis.run("HGETEX", "h", "FIELDS", 1, "f") == [b"v"]
    assert redis.run("HTTL", "h", "FIELDS", 1, "f") == [100]
