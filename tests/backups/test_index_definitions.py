"""The tools turn the replies to FT.INFO into FT.CREATE again."""

import hiredis
import pytest

from elastickv.redis_api.search.schema.syntax import parse_definition
from elastickv.tools.migration.index_definitions import command_line, index_in, index_of
from tests.kit.clients.direct_client import DirectClient
from tests.kit.clients.examples import TURN_ON_MODULES
from tests.kit.clusters.redis_node import RedisNode
from tests.kit.references.search_replies import of_redis, of_valkey

VECTOR = "v v VECTOR algorithm HNSW data_type FLOAT16 dim 3 distance_metric IP M 16 ef_construction 200"


@pytest.mark.parametrize(
    ("reply", "expected"),
    [
        (
            of_redis("i", "t title TEXT WEIGHT 2.5 SORTABLE UNF NOSTEM", "n n NUMERIC SORTABLE UNF", "g g GEO", VECTOR),
            "ON HASH PREFIX 1 book: SCHEMA t AS title TEXT WEIGHT 2.5 NOSTEM SORTABLE UNF n NUMERIC SORTABLE g GEO "
            "v VECTOR HNSW 10 TYPE FLOAT16 DIM 3 DISTANCE_METRIC IP M 16 EF_CONSTRUCTION 200",
        ),
        (
            of_redis(
                "i",
                "$.a[*] a TAG SEPARATOR '' INDEXMISSING",
                "$.b b TAG SEPARATOR 1 CASESENSITIVE",
                on="JSON",
                options="default_language french score_field __score indexes_all false",
                more=(b"stopwords_list", []),
            ),
            "ON JSON PREFIX 1 book: LANGUAGE french STOPWORDS 0 SCHEMA $.a[*] AS a TAG INDEXMISSING "
            "$.b AS b TAG SEPARATOR 1 CASESENSITIVE",
        ),
        (
            of_valkey("i"),
            'ON JSON LANGUAGE german STOPWORDS 1 der SCHEMA $.tags AS tags TAG SEPARATOR "," CASESENSITIVE '
            "$.text AS text TEXT NOSTEM SORTABLE $.v AS v VECTOR HNSW 12 TYPE FLOAT32 DIM 4 DISTANCE_METRIC COSINE "
            "M 8 EF_CONSTRUCTION 100 EF_RUNTIME 10",
        ),
        (
            of_redis("i", "s s GEOSHAPE coord_system FLAT", options="filter @n>1 language_field in score_field rank"),
            'ON HASH PREFIX 1 book: FILTER "@n>1" LANGUAGE_FIELD in SCORE_FIELD rank SCHEMA s GEOSHAPE FLAT',
        ),
    ],
    ids=["hashes of Redis", "documents of Redis", "Valkey", "shapes and options"],
)
def test_the_replies_of_other_servers(reply, expected):
    index = index_in(0, b"i", reply)
    assert (index.problem, command_line(index.arguments)) == ("", expected)


@pytest.mark.parametrize(
    ("reply", "cause"),
    [
        (of_redis("i", "n n NUMERIC", options="payload_field data"), "PAYLOAD_FIELD in FT.CREATE"),
        (of_redis("i", "v v VECTOR"), "the reply to FT.INFO lacks data_type"),
        ([b"index_name"], "the reply to FT.INFO has an unknown form"),
    ],
)
def test_an_index_that_does_not_fit_has_its_reason(reply, cause):
    assert cause in index_in(0, b"i", reply).problem


def info(client, name):
    reader = hiredis.Reader()
    reader.feed(client.ask("FT.INFO", name))
    return reader.gets()


@pytest.mark.parametrize(
    "text",
    [
        "SKIPINITIALSCAN SCHEMA t TEXT WITHSUFFIXTRIE INDEXEMPTY g TAG SEPARATOR ; SORTABLE NOINDEX",
        "FILTER @n>1 LANGUAGE chinese SCORE_FIELD __score LANGUAGE_FIELD in SCHEMA a TEXT PHONETIC dm:fr A TEXT "
        "flat GEOSHAPE FLAT INDEXMISSING round GEOSHAPE",
        "ON JSON PREFIX 2 a b LANGUAGE dutch SCORE 0.25 NOFREQS STOPWORDS 2 X y SCHEMA $.t AS t TEXT WEIGHT 0.1 "
        "SORTABLE $.v AS v VECTOR HNSW 10 TYPE INT8 DIM 2 DISTANCE_METRIC L2 EF_RUNTIME 50 EPSILON 0.5 INDEXMISSING",
    ],
)
async def test_an_index_of_the_cluster_keeps_its_meaning(text):
    client, words = DirectClient(RedisNode()), text.encode().split()
    client.run(*TURN_ON_MODULES)
    client.run("FT.CREATE", "first", *words)
    client.run("FT.ALIASADD", "alias", "first")
    first = index_in(0, b"first", info(client, "first"))
    assert first.is_like(index_of(0, b"first", parse_definition(words)))
    assert (first.aliases, b"SKIPINITIALSCAN" in first.arguments) == ((b"alias",), False)
    client.run("FT.CREATE", "second", *first.arguments)
    assert index_in(0, b"second", info(client, "second")).arguments == first.arguments


@pytest.mark.parametrize("text", ["SCHEMA t TEXT PHONETIC dm:en", "SCORE_FIELD __score SCHEMA t TEXT"])
def test_what_redis_does_not_tell_differs_only_between_clusters(text):
    index, plain = (index_of(0, b"i", parse_definition(words.encode().split())) for words in (text, "SCHEMA t TEXT"))
    in_redis = index_in(0, b"i", of_redis("i", "t t TEXT WEIGHT 1", prefixes=[""], options="score_field __score"))
    assert (index.is_like(in_redis), in_redis.is_like(index), index.is_like(plain)) == (True, True, False)


def test_a_command_line_has_only_printable_characters():
    assert command_line([b"a:", b"", b'"\\ \n\xff']) == r'a: "" "\x22\x5c \x0a\xff"'
