"""Large documents: an edit reads and writes little, and no part is left behind."""

import json

import pytest

from elastickv.kv.keyspace import ELEMENT
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.examples import TURN_ON_MODULES

LARGE = json.dumps(
    {
        "flag": True,
        "rows": [{"id": number, "text": "x" * 50} for number in range(10_000)],
        "by name": {f"name {number}": number for number in range(10_000)},
        "log": "line\n" * 100_000,
    },
    separators=(",", ":"),
).encode()


@pytest.fixture(scope="module")
def large():
    client = DirectClient.alone()
    client.run(*TURN_ON_MODULES)
    client.run("JSON.SET", "large", "$", LARGE)
    return client


def written_by(client, *command):
    before = dict(client.store.engine.data)
    client.run(*command)
    after = client.store.engine.data
    return sum(len(key) + len(after.get(key, b"")) for key in {*before, *after} if before.get(key) != after.get(key))


@pytest.mark.parametrize(
    "command",
    [
        ("JSON.MERGE", "$", '{"flag":false}'),
        ("JSON.SET", "$.rows[5000].text", '"other"'),
        ("JSON.NUMINCRBY", "$['by name']['name 777']", 1),
        ("JSON.SET", "$['by name'].new", 1),
        ("JSON.DEL", "$['by name']['name 5']"),
        ("JSON.ARRAPPEND", "$.rows", "1"),
        ("JSON.ARRINSERT", "$.rows", 0, "1"),
        ("JSON.ARRPOP", "$.rows", 4000),
        ("JSON.ARRTRIM", "$.rows", 1, -1),
        ("JSON.STRAPPEND", "$.log", '"more"'),
    ],
    ids=str,
)
def test_a_small_edit_writes_a_few_parts(large, command):
    assert 0 < written_by(large, command[0], "large", *command[1:]) <= 8192


def test_members_that_grow_get_parts_of_their_own(redis):
    redis.run("JSON.SET", "key", "$", json.dumps({f"m{number}": "" for number in range(2000)}))
    for number in range(100):
        redis.run("JSON.SET", "key", f"$.m{number}", json.dumps("x" * 3000))
    assert written_by(redis, "JSON.SET", "key", "$.m100", "1") <= 8300
    assert redis.run("JSON.STRLEN", "key", "m0") == 3000


@pytest.mark.parametrize(
    "commands",
    [
        [("JSON.CLEAR", "key")],
        [("JSON.SET", "key", "$", "1")],
        [("JSON.SET", "key", "$.*", "1")],
        [("JSON.MERGE", "key", "$", '{"rows":null,"by name":1,"log":[]}')],
        [("JSON.DEL", "key", "$.*.*"), ("JSON.DEL", "key", "$.*")],
        [("SET", "key", "1")],
        [("COPY", "key", "copy"), ("DEL", "key"), ("RENAME", "copy", "key"), ("JSON.DEL", "key")],
    ],
    ids=str,
)
def test_no_part_is_left_behind(redis, commands):
    redis.run("JSON.SET", "key", "$", LARGE)
    for command in commands:
        redis.run(*command)
    while redis.databases.purge(1000):
        redis.store.settle()
    assert redis.stored_elements() == 0


def test_memory_usage_counts_all_parts(redis):
    redis.run("JSON.SET", "key", "$", LARGE)
    redis.run("JSON.ARRTRIM", "key", "rows", 10, 5000)
    stored = sum(len(value) for key, value in redis.store.engine.data.items() if key.startswith(ELEMENT))
    assert stored < redis.run("MEMORY", "USAGE", "key") < 1.1 * stored


def test_a_document_grows_beyond_one_log_entry_but_a_request_does_not(redis):
    redis.store.view.most_bytes = 64_000
    redis.run("JSON.SET", "key", "$", "[]")
    for _ in range(20):
        redis.run("JSON.ARRAPPEND", "key", "$", json.dumps("x" * 7000))
    before = dict(redis.store.engine.data)
    assert b"--raftMaxEntryBytes" in redis.error("JSON.STRAPPEND", "key", "$[*]", json.dumps("y" * 7000))
    assert redis.store.engine.data == before
    assert json.loads(redis.run("JSON.GET", "key")) == ["x" * 7000] * 20


def test_an_argument_that_is_only_read_needs_no_room_in_the_log_entry(redis):
    """The text of this object is below the limit, but its parts are above it."""
    members = {f"m{number}": None for number in range(4000)}
    text = json.dumps(members, separators=(",", ":"))
    redis.run("JSON.SET", "array", "$", f"[1,{text}]")
    redis.run("JSON.SET", "object", "$", '{"m7":7,"other":1}')
    redis.store.view.most_bytes = len(text) + 1000
    assert b"--raftMaxEntryBytes" in redis.error("JSON.SET", "copy", "$", text)
    assert redis.run("JSON.ARRINDEX", "array", ".", text) == 1
    redis.run("JSON.MERGE", "object", "$", text)
    assert json.loads(redis.run("JSON.GET", "object")) == {"other": 1}
    redis.store.view.most_bytes = len(text) - 1
    assert b"--raftMaxEntryBytes" in redis.error("JSON.ARRINDEX", "array", ".", text)
