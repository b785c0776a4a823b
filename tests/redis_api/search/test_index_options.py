"""FILTER, SCORE_FIELD, LANGUAGE_FIELD and TEMPORARY in FT.CREATE."""

import asyncio

import pytest

from elastickv.redis_api.search.commands import access
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.searching import SearchClient
from tests.kit.event_loop import pass_time


async def test_a_filter_follows_each_edit_also_outside_the_schema(sealing):
    sealing.do("HSET old year 2001 state open", "HSET early year 999 state open")
    sealing.do("""FT.CREATE index FILTER '@year > 2000 && @state == "open" && @__key != "x"' SCHEMA year NUMERIC""")
    sealing.do("HSET a year 2020 state open", "HSET b year 2020", "HSET x year 2020 state open")
    await sealing.upkeep()
    assert sealing.keys() == "old a"
    sealing.do("HSET a state closed", "HSET b state open")
    assert (sealing.keys(), sealing.info("num_docs"), sealing.info("hash_indexing_failures")) == ("old b", 2, 0)


async def test_a_hash_leaves_the_index_when_the_field_of_the_filter_expires(sealing):
    sealing.do(
        "FT.CREATE index FILTER exists(@lease) SCHEMA n NUMERIC", "HSET a n 1 lease x", "HPEXPIRE a 50 FIELDS 1 lease"
    )
    await sealing.upkeep()
    assert sealing.keys() == "a"
    sealing.sleep(51)
    assert sealing.keys() == ""


@pytest.mark.parametrize("condition", ["exists(@lease)", "'@lease + 1 > 0'"])
def test_dd_keeps_a_hash_that_the_filter_rejects_since_a_field_has_expired(condition):
    client = SearchClient.alone()
    client.do(f"FT.CREATE index FILTER {condition} SCHEMA n NUMERIC", "HSET a n 1 lease 1", "HSET b n 1 lease 1")
    client.do("HPEXPIRE a 50 FIELDS 1 lease", "HPEXPIRE b 50 FIELDS 1 n")
    client.sleep(51)
    assert (client.keys(), client.do("FT.DROPINDEX index DD", "KEYS *")) == ("b", [b"a"])


def test_normalized_scores_keep_the_order_of_negative_scores():
    client = SearchClient.alone()
    client.do("FT.CREATE index SCORE_FIELD rank SCHEMA t TEXT", "HSET low t x rank -2", "HSET high t x rank -1")
    assert client.keys("x") == client.keys("x", "SCORER", "BM25STD.NORM") == "high low"


def test_a_filter_reads_json_by_alias_and_by_member():
    client = SearchClient.alone()
    client.do("FT.CREATE index ON JSON FILTER '@n < @stock.max && @active' SCHEMA $.count AS n NUMERIC")
    client.do("""JSON.SET a $ '{"count": 9, "stock": {"max": 10}, "active": true}'""")
    assert client.keys() == "a"
    client.do("JSON.TOGGLE a $.active")
    assert client.keys() == ""


def test_a_filter_that_fails_is_reported_and_keeps_the_key():
    client = SearchClient.alone()
    client.do("FT.CREATE index FILTER 'upper(lower(upper(lower(@n)))) > 1' SCHEMA t TAG")
    client.run("HSET", "a", "n", "many")
    assert (client.keys(), client.do("EXISTS a")) == ("", 1)
    assert b"needs a number" in client.info("Index Errors")[b"last indexing error"]


async def test_the_score_field_weighs_and_orders_documents(sealing):
    sealing.do("FT.CREATE index SCORE 0.5 SCORE_FIELD rank SCHEMA t TEXT")
    sealing.do("HSET low t x rank 0.25", "HSET none t x", "HSET wrong t x rank high", "HSET top t x rank 1")
    sealing.do("FT.ALTER index SCHEMA ADD rank TAG")
    await sealing.upkeep()
    for query in ("*", "x"):
        _, *reply = sealing.do(f"FT.SEARCH index {query} NOCONTENT WITHSCORES")
        assert (reply[0], reply[-2]) == (b"top", b"low")
        assert [float(score) / float(reply[1]) for score in reply[1::2]] == [1, 0.5, 0.5, 0.25]
    sealing.do("HSET top rank 0")
    assert sealing.keys("x").endswith("low top")
    assert [field[b"attribute"] for field in sealing.info("attributes")] == [b"t", b"rank"]


async def test_each_document_is_analysed_in_its_own_language(sealing):
    sealing.do("FT.CREATE index LANGUAGE_FIELD $.in ON JSON SCHEMA $.t AS t TEXT")
    for key, language, text in (
        ("de", "German", "Häuser running"),
        ("en", "?", "Häuser running"),
        ("zh", "chinese", "我们学习数学"),
        ("fr", "french", "run"),
    ):
        sealing.do(f"""JSON.SET {key} $ '{{"in": "{language}", "t": "{text}"}}'""")
    await sealing.upkeep()
    assert sealing.keys("haus", "LANGUAGE", "german") == "de"
    assert set(sealing.keys("runs").split()) == {"en", "fr"}
    assert set(sealing.keys("running").split()) == {"de", "en", "fr"}
    assert sealing.keys("数学") == "zh"
    sealing.do("""JSON.SET de $.in '"english"'""")
    assert sealing.keys("haus", "LANGUAGE", "german") == ""


async def idle(client, seconds):
    await pass_time(0.3)
    client.store.clock.advance(seconds)
    await pass_time(0.3)


async def test_a_temporary_index_lives_while_it_is_used_and_takes_its_documents_along(node):
    client = SearchClient(node)
    client.do("FT.CREATE index PREFIX 1 d: TEMPORARY 10 SCHEMA n NUMERIC", "HSET d:1 n 1", "HSET other n 1")
    for use in ("FT.SEARCH index *", "HSET d:1 unindexed 1", "FT.AGGREGATE index *", "FT.INFO index"):
        await idle(client, 9)
        assert client.do("FT._LIST") == [b"index"]
        client.do(use)
    await idle(client, 1)
    assert (client.do("FT._LIST"), client.do("KEYS *"), client.state.indexes.all) == ([], [b"other"], [])


@pytest.mark.parametrize(
    ("command", "left"),
    [("FT.SEARCH index *", [b"index"]), ("ft.aggregate alias *", [b"index"]), ("FT.EXPLAIN index *", [])],
)
async def test_a_temporary_index_lives_while_a_search_is_suspended_in_the_parser(node, monkeypatch, command, left):
    client, reader = SearchClient(node), SearchClient(node)
    client.do("FT.CREATE index TEMPORARY 1 SCHEMA t TEXT", "FT.CREATE other TEMPORARY 1 SCHEMA t TEXT")
    client.do("FT.ALIASADD alias index")
    await client.upkeep()
    released, parse_query = asyncio.Event(), access.parse_query

    def parse_slowly(text, definition, options, step, synonyms):
        while not released.is_set():
            step(THRESHOLDS.many_elements)
        return parse_query(text, definition, options, step, synonyms)

    monkeypatch.setattr(access, "parse_query", parse_slowly)
    THRESHOLDS.slice_ns = 0
    reader.send(command)
    await idle(client, 1)
    released.set()
    await client.upkeep()
    assert reader.wire.take().startswith((b"*", b"$"))
    assert client.do("FT._LIST") == left
    await idle(client, 1)
    assert client.do("FT._LIST") == []


async def test_a_new_leader_begins_the_idle_time_again(node):
    client = SearchClient(node)
    client.do("FT.CREATE index TEMPORARY 10 SCHEMA n NUMERIC")
    await idle(client, 9)
    for leads in (False, True):
        node.store.view.writable = leads
        client.state.indexes.reload()
    await idle(client, 9)
    assert client.do("FT._LIST") == [b"index"]
    await idle(client, 1)
    assert client.do("FT._LIST") == []


@pytest.mark.parametrize("is_noticed", [True, False])
async def test_a_temporary_index_does_not_expire_while_search_is_off_and_then_begins_again(node, is_noticed):
    client = SearchClient(node)
    client.do("FT.CREATE index TEMPORARY 10 SCHEMA n NUMERIC", "HSET k n 1")
    await idle(client, 9)
    client.do("CONFIG SET json-and-search no")
    client.store.clock.advance(100)
    if is_noticed:
        await idle(client, 100)
    client.do("CONFIG SET json-and-search yes")
    await idle(client, 9)
    assert (client.do("FT._LIST"), client.do("KEYS *")) == ([b"index"], [b"k"])
    client.do("CONFIG SET maxmemory 0")
    await idle(client, 1)
    assert (client.do("FT._LIST"), client.do("KEYS *")) == ([], [])


async def test_a_key_that_is_written_after_its_index_has_expired_stays(node):
    client = SearchClient(node)
    client.do("FT.CREATE index TEMPORARY 10 SCHEMA n NUMERIC", *(f"HSET k{number} n 1" for number in range(20)))
    THRESHOLDS.slice_ns = 0
    await idle(client, 9)
    client.store.clock.advance(1)
    async with asyncio.timeout(60):
        while client.do("FT._LIST"):  # noqa: ASYNC110  # the test must come between two steps
            await asyncio.sleep(0)
    assert "no such index" in client.refusal("FT.SEARCH '' *")
    first, second, _, *_ = sorted(client.do("KEYS *"))
    client.run("HSET", first, "n", 1)
    client.run("HSET", second, "unindexed", 1)
    client.do("FT.CREATE index SCHEMA n NUMERIC", "HSET new n 1")
    await idle(client, 1)
    assert sorted(client.keys().encode().split()) == sorted(client.do("KEYS *")) == [first, second, b"new"]
