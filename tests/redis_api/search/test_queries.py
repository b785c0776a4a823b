"""The query language, the order of results, and the forms of replies. test_model.py has the breadth."""

import math
import struct
from pathlib import Path

import pytest

from tests.kit.clients.searching import SearchClient, floats

SCHEMA = """title TEXT WEIGHT 2 notes TEXT INDEXEMPTY INDEXMISSING tags TAG INDEXEMPTY code TAG CASESENSITIVE
price NUMERIC shop GEO"""


@pytest.fixture(scope="module")
def client():
    client = SearchClient.alone()
    client.do(
        f"FT.CREATE index SCHEMA {SCHEMA}",
        "HSET a title 'Red running shoes' notes 'made in the town of Århus' tags 'Red, dark blue' price 10 code Ab",
        "HSET b title 'Shoes, red' notes '' tags 'a|b,x}y' price 50 shop 13.4,52.5 code ab",
        r"HSET c title 'He runs the blue\-green shop' tags '' price -inf shop 13.5,52.5",
    )
    return client


@pytest.mark.parametrize(
    ("query", "keys"),
    [
        ("RED shoe", "a b"),
        ("run", "a c"),
        ('"runs"', "c"),
        ('"red shoes"', ""),
        ('"town of århus"', "a"),
        ("'shoes red'", "b"),
        ('"shoes made"', "a"),
        ("the", ""),
        ("the red", "a b"),
        ("", ""),
        ("red -running", "b"),
        ("shop ~red", "c"),
        (r"blue\-green", "c"),
        ("blue", ""),
        ("sho*", "a b c"),
        ("*ing", "a"),
        ("*hu*", "a"),
        ("w's?o?'", "c"),
        ("w'?rhus'", "a"),
        (r"w'[r]ed' | w'r\?d'", ""),
        ("%arhus%", "a"),
        ("%shxxs%", ""),
        ("%%shxxs%%", "a b"),
        ("@notes:red | @title:shop", "c"),
        ("@title|notes:(town red)", "a"),
        ('@notes:""', "b"),
        ("ismissing(@notes)", "c"),
        ("(red shoes)=>{$slop: 0}", "b"),
        ("(red shoes)=>{$slop: 1; $inorder: true}", "a"),
        ("@tags:{RED}", "a"),
        (r"@tags:{ dark\ blue | a\|b }", "a b"),
        (r"@tags:{x\}y}", "b"),
        ('@tags:{"a|b"}', "b"),
        ("@tags:{da*}", "a"),
        ("@tags:{*blue}", "a"),
        ('@tags:{""}', "c"),
        ("@code:{Ab}", "a"),
        ("@price:[10 50]", "a b"),
        ("@price:[(10 +inf]", "b"),
        ("@price:[-inf (50]", "a c"),
        ("@price:[(-inf 1e1]", "a"),
        ("@price:[50]", "b"),
        ("@price>=10 @price!=50", "a"),
        ("@shop:[13.4 52.5 6 km]", "b"),
        ("@shop:[13.4 52.5 7 km]", "b c"),
    ],
)
def test_a_query_finds_its_documents(client, query, keys):
    assert sorted(client.keys(query).split()) == keys.split()


@pytest.mark.parametrize(
    ("query", "first", "second"),
    [
        ('shop runs | "red" shoes', "a b", "a b c"),
        ("-red running", "b c", "c"),
        ("@title:red town", "", "a"),
        ("(@title:'shoe red')", "a b", ""),
        ("@unknown:{x} | shop", "c", None),
    ],
)
def test_the_dialects_differ_as_documented(client, query, first, second):
    assert sorted(client.keys(query, "DIALECT", 1).split()) == first.split()
    if second is None:
        assert b"Unknown field" in client.error("FT.SEARCH", "index", query, "DIALECT", 2)
    else:
        assert sorted(client.keys(query).split()) == second.split()


def test_the_first_example_of_the_manual_does_what_its_text_says():
    page = (Path(__file__).parents[3] / "docs/search.md").read_text(encoding="utf-8")
    client = SearchClient.alone()
    replies = [client.do(line.removeprefix("redis-cli ")) for line in page.split("```")[1].strip().splitlines()]
    assert (replies[4][1::2], replies[5][1::2], replies[-1]) == ([b"book:1", b"book:2"], [b"book:3"], b"OK")


def test_a_parameter_is_one_value_whatever_it_has(client):
    assert client.keys("@tags:{$t} @price:[($p inf]", "PARAMS", 4, "t", "a|b", "p", 10) == "b"
    assert client.keys("-$a $b", "PARAMS", 4, "a", "red", "b", "running", "DIALECT", 1) == "b c"
    assert client.keys("$word", "PARAMS", 2, "word", "red | *") == ""


@pytest.mark.parametrize(
    ("options", "keys"),
    [
        ("VERBATIM", ""),
        ("INFIELDS 1 notes", ""),
        ("INKEYS 2 b none", "b"),
        ("FILTER price 0 (50", "a"),
        ("GEOFILTER shop 13.4 52.5 1 mi", "b"),
        ("INORDER", "a"),
        ("SLOP 0", "b"),
    ],
)
def test_an_option_narrows_the_matches(client, options, keys):
    assert client.keys("red shoe", *options.split()) == keys


@pytest.mark.parametrize(
    ("query", "reason"),
    [
        ("(red", "expected )"),
        ('"red', "closing quote"),
        ("red)", "offset 3"),
        ("me@example.org", ": after the name of a field"),
        ("5$ off", "escape punctuation"),
        ("$word", "No such parameter 'word'"),
        ("@price:[ten 20]", "'ten' is not a number"),
        ("@price:{10}", "the field 'price' is NUMERIC, but the query uses it as TAG"),
        ("@tags:{}", "expected a tag"),
        ('@title:""', "INDEXEMPTY"),
        ("ismissing(@price)", "INDEXMISSING"),
        ("@shop:[52.5 113 1 km]", "the latitude"),
        ("red=>{$colour: true}", "'$colour' is not supported"),
    ],
)
def test_a_wrong_query_is_refused_with_its_reason(client, query, reason):
    assert reason in client.error("FT.SEARCH", "index", query, "DIALECT", 2).decode()


def test_the_score_is_bm25_with_the_weights_of_fields(client):
    average = (9 + 5 + 8) / 3  # words in titles count twice, and the empty text counts as a word
    expected = math.log(1 + 1.5 / 2.5) * 2 * 2.2 / (2 + 1.2 * (0.25 + 0.75 * 5 / average))
    _, key, score, *_ = client.run("FT.SEARCH", "index", "red", "WITHSCORES", "NOCONTENT")
    assert (key, float(score)) == (b"b", pytest.approx(expected))


def test_sortby_puts_documents_without_the_field_last(client):
    assert (client.keys("*", "SORTBY", "code"), client.keys("*", "SORTBY", "code", "DESC")) == ("a b c", "b a c")
    assert client.keys("*", "SORTBY", "price", "DESC", "LIMIT", 1, 1) == "a"
    assert "not loaded nor in schema" in client.refusal("FT.SEARCH index * SORTBY color")


@pytest.mark.parametrize("direction", ["ASC", "DESC"])
def test_sortable_texts_with_a_long_common_beginning_are_sorted_by_their_rest(direction):
    client = SearchClient.alone()
    client.do("FT.CREATE index SCHEMA url TAG SORTABLE")
    for name in "cAdBe":
        client.run("HSET", name, "url", "https://www.example.org/pages/" + name)
    assert client.keys("*", "SORTBY", "url", direction, "LIMIT", 0, 3) == ("A B c" if direction == "ASC" else "e d c")


def test_return_shows_the_values_of_json_documents():
    client = SearchClient.alone()
    document = '{"name":"Ada","age":36.5,"admin":true,"none":null,"tags":["a"]}'
    client.do("FT.CREATE index ON JSON SCHEMA $.name AS name TEXT", f"JSON.SET k $ '{document}'")
    assert client.do("FT.SEARCH index *") == [1, b"k", [b"$", document.encode()]]
    reply = client.do("FT.SEARCH index * RETURN 8 name $.age AS years $.admin $.none $.tags age")
    assert reply[2] == [b"name", b"Ada", b"years", b"36.5", b"$.admin", b"1", b"$.tags", b'["a"]']
    assert client.do("FT.SEARCH index * RETURN 0") == [1, b"k"]
    assert client.do("FT.SEARCH index * LIMIT 0 0") == [1]


def test_resp3_has_a_map_except_for_glide():
    client = SearchClient.alone()
    client.do("FT.CREATE index SCHEMA n NUMERIC", "HSET k n 1", "HELLO 3")
    reply = client.do("FT.SEARCH index * WITHSCORES")
    assert (reply[b"total_results"], reply[b"warning"]) == (1, [])
    assert reply[b"results"] == [{b"id": b"k", b"score": 1.0, b"extra_attributes": {b"n": b"1"}, b"values": []}]
    assert client.do("CLIENT SETINFO LIB-NAME GlidePy", "FT.SEARCH index *") == [1, b"k", [b"n", b"1"]]
    assert client.do("FT.INFO index")[4:6] == [
        b"index_definition",
        [b"key_type", b"HASH", b"prefixes", [b""], b"default_score", 1],
    ]


def packed(type, numbers):
    if type == "BFLOAT16":
        return b"".join(floats(one)[2:] for one in numbers)
    return struct.pack(
        "<2" + {"FLOAT32": "f", "FLOAT64": "d", "FLOAT16": "e", "INT8": "b", "UINT8": "B"}[type], *numbers
    )


@pytest.mark.parametrize("type", ["FLOAT32", "FLOAT64", "FLOAT16", "BFLOAT16", "INT8", "UINT8"])
@pytest.mark.parametrize(
    ("metric", "expected"),
    [
        ("L2", {"a": 9, "z": 25, "b": 40}),
        ("IP", {"b": -54, "a": -15, "z": 1}),
        ("COSINE", {"b": 0.0442, "a": 0.2, "z": 1}),
    ],
)
def test_knn_returns_the_distances_of_each_type_and_metric(type, metric, expected):
    client = SearchClient.alone()
    client.do(f"FT.CREATE index ON JSON SCHEMA $.v AS v VECTOR FLAT 6 TYPE {type} DIM 2 DISTANCE_METRIC {metric}")
    client.do("JSON.SET a $ '{\"v\":[0,4]}'", "JSON.SET z $ '{\"v\":[0,0]}'", "JSON.SET none $ {}")
    client.do("JSON.SET b $ '{\"v\":[[9,6],[9,7]]}'")
    query = ("*=>[KNN 9 @v $v]", "RETURN", 1, "__v_score", "PARAMS", 2, "v", packed(type, (3, 4)))
    _, *reply = client.run("FT.SEARCH", "index", *query)
    assert [key.decode() for key in reply[::2]] == list(expected)
    assert [float(fields[1]) for fields in reply[1::2]] == pytest.approx(list(expected.values()), abs=0.011)


def test_a_range_includes_its_end_and_no_vector_with_nan():
    client = SearchClient.alone()
    client.do("FT.CREATE index SCHEMA v VECTOR HNSW 6 TYPE FLOAT32 DIM 2 DISTANCE_METRIC L2")
    for key, numbers in {"far": (2.0001, 0), "edge": (2, 0), "near": (0, 1), "nan": (math.nan, 0)}.items():
        client.run("HSET", key, "v", floats(*numbers))
    query, origin = "@v:[VECTOR_RANGE 4 $v]=>{$yield_distance_as: d}", ("PARAMS", 2, "v", floats(0, 0))
    assert client.keys(query, "SORTBY", "d", *origin) == "near edge"
    assert client.keys("*=>[KNN 9 @v $v]", *origin) == "near edge far"
    assert b"has 4 bytes, but the field 'v' needs 8" in client.error(
        "FT.SEARCH", "index", query, *origin[:3], floats(0)
    )
    assert b"NaN" in client.error("FT.SEARCH", "index", query, *origin[:3], floats(0, math.inf))
