"""Dialects 3 and 4, and the defaults of queries."""

import asyncio

import pytest

from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.resp import decode
from tests.kit.clients.searching import SearchClient

DOCUMENT = b'{"tags":["a","b"],"n":2}'


@pytest.fixture
def client():
    client = SearchClient.alone()
    client.do("FT.CREATE index ON JSON SCHEMA $.tags[*] AS tags TAG $.n AS n NUMERIC")
    client.run("JSON.SET", "k", "$", DOCUMENT)
    return client


@pytest.mark.parametrize("dialect", [3, 4])
@pytest.mark.parametrize(
    ("command", "values"),
    [
        ("FT.SEARCH index *", [b"$", b"[%b]" % DOCUMENT]),
        (
            "FT.SEARCH index * RETURN 4 tags $.tags $.no __key",
            [b"tags", b'["a","b"]', b"$.tags", b'[["a","b"]]', b"__key", b"k"],
        ),
        ("FT.AGGREGATE index * LOAD *", [b"$", b"[%b]" % DOCUMENT]),
        ("FT.AGGREGATE index * LOAD 2 @tags @n APPLY @n*2 AS n", [b"tags", b'["a","b"]', b"n", b"4"]),
        ("FT.AGGREGATE index * LOAD 1 @n GROUPBY 0 REDUCE SUM 1 @n AS n", [b"n", b"2"]),
    ],
)
def test_a_path_is_returned_with_all_its_matches(client, dialect, command, values):
    assert client.do(f"{command} DIALECT {dialect}")[-1] == values


def test_the_default_dialect_holds_unless_a_query_names_one(client):
    client.do("FT.CONFIG SET default_dialect 3")
    assert client.do("CONFIG GET search-default-dialect") == {b"search-default-dialect": b"3"}
    assert (
        client.do("FT.SEARCH index * RETURN 1 n")[-1]
        == client.do("FT.AGGREGATE index * LOAD 1 n")[-1]
        == [b"n", b"[2]"]
    )
    assert client.do("FT.SEARCH index * RETURN 1 n DIALECT 2")[-1] == [b"n", b"2"]


@pytest.mark.parametrize("before", ["PING", "FT.CONFIG SET DEFAULT_DIALECT 2"])
async def test_a_suspended_search_keeps_the_default_dialect_of_its_snapshot(node, before):
    reader, operator = SearchClient(node), SearchClient(node)
    operator.do("FT.CREATE index ON JSON SCHEMA $.n AS n NUMERIC", """JSON.SET k $ '{"n": 7}'""", before)
    await operator.upkeep()
    THRESHOLDS.many_elements, THRESHOLDS.slice_ns, THRESHOLDS.units_between_pauses = 0, 0, 1
    reader.send("FT.SEARCH index * RETURN 1 n")
    async with asyncio.timeout(60):
        while not reader.state.jobs.fixed_views:  # noqa: ASYNC110  # the change must come after the first slice
            await asyncio.sleep(0)
    operator.do("FT.CONFIG SET DEFAULT_DIALECT 3")
    await operator.upkeep()
    assert decode(reader.wire.take()) == [1, b"k", [b"n", b"7"]]


def test_the_default_timeout_holds_unless_a_query_names_one(client):
    client.do("CONFIG SET search-timeout 1")
    assert client.do("FT.CONFIG GET TIMEOUT") == [[b"TIMEOUT", b"1"]]
    client.store.clock.step_ns = 1_000_000
    assert "Timeout limit was reached" in client.refusal("FT.SEARCH index *")
    assert client.keys("*", "TIMEOUT", 0) == "k"


@pytest.mark.parametrize(
    ("setting", "reason"),
    [
        ("DEFAULT_DIALECT 5", "between 1 and 4"),
        ("ON_TIMEOUT return", "can only be fail"),
        ("SPEED 1", "Invalid option"),
    ],
)
def test_a_wrong_setting_is_refused(client, setting, reason):
    assert reason in client.refusal(f"FT.CONFIG SET {setting}")
