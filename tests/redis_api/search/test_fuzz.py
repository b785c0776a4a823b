"""Any query and any arguments get a reply or an ordinary error. `DirectClient` fails on an internal one."""

import re
import sys
from contextlib import contextmanager
from random import Random

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from elastickv.redis_api.codecs.errors import RedisError
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.examples import TURN_ON_MODULES
from tests.kit.clients.resp import words
from tests.kit.search.extended.workload import ExtendedWorkload
from tests.kit.search.workload import Workload
from tests.kit.soak import in_soak

SIGNS = [bytes([sign]) for sign in b"()[]{}|-~*%@:;$\"'\\ ,.<>=!?\0\n"]
VALUES = [
    *words("", 0, 1, 2, 3, -1, "-0", "1e308", "1e999", "1e-320", "inf", "-inf", "nan", "0x10", "1_0", "(", "(1", "٣"),
    *words(1 << 16, 10**6, 1 << 31, 1 << 63, 1 << 64, "9" * 5000, "$", "$..*", "$[", "$.a[?(@>1)]", "İ", "ß"),
    b"\xff",
    b"\xc3",
]
PARTS = [
    *words("=>", "=>[KNN 2 @v $v]", "=>[KNN", "=>{", "$weight:", "$slop:", "$inorder:true", "$yield_distance_as:d"),
    *words("$ef_runtime:", "$epsilon:", "VECTOR_RANGE", "EF_RUNTIME", "AS", "ismissing(", "w'", "km", '""', "==", "!="),
    *words("@t:", "@g:{", "@n:[", "@p:[", "@v:[", "@t|g:", "@n", "$v", "$w", "$p0", "red", "the", "ru*", "%run%"),
]
_OPTIONS = b"""
    NOCONTENT VERBATIM NOSTOPWORDS WITHSCORES WITHSORTKEYS FILTER GEOFILTER INKEYS INFIELDS RETURN AS SLOP TIMEOUT
    INORDER LANGUAGE SCORER SORTBY DESC LIMIT PARAMS DIALECT BM25STD_TANH_FACTOR ON JSON HASH PREFIX SCORE STOPWORDS
    SCHEMA TEXT TAG NUMERIC GEO VECTOR FLAT HNSW TYPE DIM INT8 WEIGHT SEPARATOR SORTABLE NOINDEX INDEXMISSING INDEXEMPTY
    EF_RUNTIME SKIPINITIALSCAN
"""
OPTIONS = _OPTIONS.split()
_EXTENDED_OPTIONS = b"""
    HIGHLIGHT SUMMARIZE FIELDS TAGS FRAGS LEN SEPARATOR EXPANDER LIMITED YIELD_SCORE_AS COMBINE WINDOW KNN RANGE LOAD
    GROUPBY NOSORT TERMS DISTANCE FILTER SCORE_FIELD LANGUAGE_FIELD TEMPORARY PHONETIC GEOSHAPE SPHERICAL SLOP INORDER
"""
EXTENDED_OPTIONS = _EXTENDED_OPTIONS.split()
ENDINGS = [
    *["SUMMARIZE LEN 2", "SLOP 1 INORDER", "SCORER TFIDF", "SCORER BM25STD.NORM", "SORTBY area WITHSORTKEYS"],
    *["LOAD * DIALECT 3", "LOAD 2 @area @__score SORTBY 2 @area DESC", "GROUPBY 1 @tags", *[""] * 8],
]


def new_client():
    client = DirectClient.alone()
    client.run(*TURN_ON_MODULES)
    return client


@pytest.fixture(scope="module")
def client():
    client = new_client()
    schema = "t TEXT INDEXEMPTY g TAG INDEXMISSING n NUMERIC p GEO v VECTOR HNSW 6 TYPE INT8 DIM 2 DISTANCE_METRIC L2"
    client.run("FT.CREATE", "index", "SCHEMA", *schema.split())
    client.run("HSET", "one", "t", "red running état", "g", "red,a b", "n", 1, "p", "1,1", "v", "ab")
    client.run("HSET", "two", "t", "", "n", "inf")
    return client


def is_answered(client, argv):
    reply = client.reply(argv)
    if isinstance(reply, RedisError):
        assert len(reply.text) < 20_000 + sum(map(len, argv))
    return not isinstance(reply, RedisError)


def search(client, query, dialect):
    argv = words("FT.SEARCH", "index", query, "WITHSCORES", "PARAMS", 4, "v", "cd", "w", "1", "DIALECT", dialect)
    return is_answered(client, argv)


@settings(max_examples=in_soak(1200))
@given(st.lists(st.sampled_from(SIGNS + PARTS + VALUES) | st.binary(max_size=3), max_size=12), st.integers(1, 2))
def test_any_text_is_a_query_or_an_error(client, parts, dialect):
    search(client, b"".join(parts), dialect)
    assert client.run("FT.SEARCH", "index", "red", "NOCONTENT") == [1, b"one"]


@contextmanager
def counted_calls(calls):
    sys.setprofile(lambda _frame, event, _argument: event.endswith("call") and calls.append(None))
    try:
        yield
    finally:
        sys.setprofile(None)


@settings(max_examples=in_soak(200))
@given(st.lists(st.sampled_from(SIGNS + PARTS), min_size=1, max_size=4), st.sampled_from(SIGNS), st.integers(1, 2))
def test_the_work_for_a_query_grows_only_with_its_length(client, parts, closing, dialect):
    calls = {10: [], 60: []}
    search(client, b"red", dialect)  # it loads the index
    for count, made in calls.items():
        with counted_calls(made):
            search(client, b"".join(parts) * count + b"red" + closing * count, dialect)
    assert len(calls[60]) < 10 * len(calls[10])


def mutated_text(rng, text):
    start = rng.randint(0, len(text))
    end = start + rng.choice([0, 0, 1, 1, 3, len(text)])
    return text[:start] + rng.choice([b"", text[start:end] * 2, *map(rng.choice, (SIGNS, PARTS, VALUES))]) + text[end:]


def mutated(rng, argv, options=OPTIONS):
    """Change a few of the words after the name of the index."""
    argv = list(argv)
    for _ in range(rng.choice([1, 1, 2, 3])):
        at = rng.randrange(2, len(argv))
        if argv[0] != b"FT.CREATE" and rng.random() < 0.5:
            numbers = list(re.finditer(rb"(?<!\w)[0-9.]+", argv[2]))
            found = rng.choice(numbers) if numbers and rng.random() < 0.4 else None
            text = argv[2]
            argv[2] = (
                text[: found.start()] + rng.choice(VALUES) + text[found.end() :] if found else mutated_text(rng, text)
            )
            continue
        option = [rng.choice(options), *rng.choices(VALUES + argv[2:], k=rng.randrange(3))]
        changes = [[argv[at]] * 2, [rng.choice(VALUES)], [rng.choice(argv)], [mutated_text(rng, argv[at])]]
        argv[at : at + 1] = rng.choice([*changes, [*option, argv[at]], [argv[at], *option], *[[]] * (len(argv) > 3)])
    return argv


def loaded(seed, workload_type=Workload):
    client, rng = new_client(), Random(seed)
    workload = workload_type(rng, lambda: 0, keys=6)
    for argv in (workload.create(), *map(workload.document, workload.keys)):
        client.reply(list(argv))
    return client, rng, workload


def test_mutated_searches():
    answered = []
    for seed in range(in_soak(24)):
        client, rng, workload = loaded(seed)
        client.call.protocol = 2 + seed % 2
        answered += [is_answered(client, mutated(rng, workload.search())) for _ in range(250)]
    assert 0.1 < sum(answered) / len(answered) < 0.9


def test_mutated_documents():
    found = []
    for seed in range(in_soak(24)):
        client, rng, workload = loaded(seed)
        for _ in range(60):
            argv = workload.document(workload.key())
            at = rng.randrange(3, len(argv), 2)
            argv[at] = rng.choice([mutated_text(rng, argv[at]), rng.choice(VALUES), rng.randbytes(len(argv[at]))])
            is_answered(client, argv)
            found.append(is_answered(client, list(workload.search())))
    assert sum(found) / len(found) > 0.8


def test_an_index_with_a_mutated_definition_can_be_written_searched_and_dropped():
    created = []
    for seed in range(in_soak(16)):
        client, rng, workload = loaded(seed)
        for _ in range(100):
            created.append(is_answered(client, mutated(rng, workload.create(b"second"))))
            if created[-1]:
                for argv in (
                    workload.document(workload.key()),
                    *[workload.queries.search(b"second") for _ in range(3)],
                ):
                    is_answered(client, list(argv))
                assert client.run("FT.INFO", "second")
                assert client.run("FT.DROPINDEX", "second") == b"OK"
    assert 0.05 < sum(created) / len(created) < 0.9


def test_mutated_commands_with_the_extended_features():
    answered = []
    for seed in range(in_soak(10)):
        client, rng, workload = loaded(seed, ExtendedWorkload)
        client.call.protocol = 2 + seed % 2
        for _ in range(80):
            if rng.random() < 0.2:
                client.reply(words("FT.DROPINDEX", "second"))
                definition = workload.create(b"second")
                if not is_answered(client, mutated(rng, definition, EXTENDED_OPTIONS)):
                    client.run(*definition[: -1 if definition[-1] == b"FLAT" else None])  # shapes on the sphere
            write, read = list(workload.write()), [*workload.search(), *words(*rng.choice(ENDINGS).split())]
            at = rng.randrange(1, len(write))
            write[at] = rng.choice([mutated_text(rng, write[at]), rng.choice(VALUES)])
            is_answered(client, write)
            if len(read) > 2 and rng.random() < 0.7:
                read = mutated(rng, read, EXTENDED_OPTIONS)
            answered.append(is_answered(client, read))
            is_answered(client, [b"FT.EXPLAIN", *read[1:]])
    assert 0.1 < sum(answered) / len(answered) < 0.9


def test_each_query_that_is_answered_can_be_explained_profiled_and_highlighted():
    for seed in range(in_soak(4)):
        client, _, workload = loaded(seed)
        for _ in range(30):
            _, index, *query = argv = list(workload.queries.search(b"first"))
            if is_answered(client, argv):
                assert is_answered(client, words("FT.EXPLAIN", index, *query))
                returned = ("RETURN", 1, workload.documents.stored[0].name) * (b"RETURN" not in query)
                assert is_answered(
                    client, words("FT.PROFILE", index, "SEARCH", "QUERY", *query, *returned, "HIGHLIGHT")
                )
