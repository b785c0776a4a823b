"""FT.HYBRID."""

import shlex

import pytest

from tests.kit.clients.searching import floats

BOTH = "SEARCH red VSIM @v $v"


@pytest.fixture
async def client(sealing):
    """The text ranks c, b, and the vector a, b, c, d with the distances 0, 1, 4, 9."""
    sealing.do("FT.CREATE index SCHEMA t TEXT n NUMERIC v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2")
    for number, text in enumerate(["blue", "red", "red red", "green"]):
        sealing.run("HSET", "abcd"[number], "t", text, "n", number, "v", floats(number))
    await sealing.upkeep()
    return sealing


def arguments(clauses):
    return "FT.HYBRID", "index", *shlex.split(clauses), "PARAMS", 2, "v", floats(0)


def rows(client, clauses):
    return client.run(*arguments(clauses))[b"results"]


async def test_the_rankings_are_fused(client):
    for clauses, expected in {
        BOTH: {"c": 1 / 61 + 1 / 63, "b": 2 / 62, "a": 1 / 61, "d": 1 / 64},
        f"{BOTH} COMBINE RRF 4 WINDOW 1 CONSTANT 1": {"a": 1 / 2, "c": 1 / 2},
        f"{BOTH} KNN 2 K 1 FILTER '@n>2' LIMIT 1 2": {"d": 1 / 61, "b": 1 / 62},
        f"{BOTH} RANGE 2 RADIUS 1 FILTER 3 -blue POLICY ADHOC": {"b": 1 / 61 + 1 / 62, "c": 1 / 61},
        "SEARCH red SCORER DISMAX VSIM @v $v COMBINE LINEAR 4 ALPHA 2 BETA 10": {"a": 10, "b": 7, "c": 6, "d": 1},
    }.items():
        scores = {row[b"__key"].decode(): float(row[b"__score"]) for row in rows(client, clauses)}
        assert (list(scores), scores) == (list(expected), pytest.approx(expected))


async def test_steps_work_on_the_fused_results(client):
    named = "SEARCH red SCORER DISMAX YIELD_SCORE_AS text VSIM @v $v YIELD_SCORE_AS near"
    named += " COMBINE LINEAR 2 YIELD_SCORE_AS both"
    assert rows(client, f"{named} LIMIT 0 2 LOAD 1 @n FILTER '@n<3' SORTBY 2 @n ASC") == [
        {b"near": b"1", b"both": b"0.7", b"n": b"0"},
        {b"text": b"1", b"near": b"0.5", b"both": b"0.65", b"n": b"1"},
    ]
    assert rows(client, f"{BOTH} LOAD 1 @t LIMIT 0 1") == [{b"t": b"red red"}]
    assert rows(client, f"{BOTH} KNN 2 K 1 GROUPBY 0 REDUCE SUM 1 @n AS sum") == [{b"sum": b"3"}]


async def test_both_searches_see_the_same_expired_keys_and_fields(client):
    client.do("PEXPIRE c 10", "HPEXPIRE b 10 FIELDS 1 n")
    client.sleep(11)
    assert [row[b"__key"] for row in rows(client, BOTH)] == [b"b", b"a", b"d"]


async def test_wrong_clauses_are_refused(client):
    for clauses, reason in {
        "SEARCH red": b"needs VSIM",
        "SEARCH red VSIM @t $v": b"needs a VECTOR field",
        "SEARCH red VSIM @v $vec": b"No such parameter 'vec'",
        "SEARCH '*=>[KNN 1 @v $v]' VSIM @v $v": b"belong into VSIM",
        f"{BOTH} RANGE 0": b"needs a RADIUS",
        f"{BOTH} YIELD_SCORE_AS n": b"already in use",
        f"{BOTH} COMBINE RRF 2 ALPHA 1": b"Unknown argument 'ALPHA'",
        f"{BOTH} COMBINE RRF 2 WINDOW 10001": b"1 to 10000",
        f"{BOTH} WITHCURSOR": b"not supported",
    }.items():
        assert reason in client.error(*arguments(clauses))
