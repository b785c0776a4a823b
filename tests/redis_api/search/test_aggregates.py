"""The steps and reducers of FT.AGGREGATE, and its replies."""

import itertools
import random
import shlex

import pytest

from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.searching import SearchClient, floats
from tests.kit.eventually import eventually


@pytest.fixture(params=["usual thresholds", "least thresholds"])
def client(request):
    if request.param == "least thresholds":
        THRESHOLDS.sorted_at_once, THRESHOLDS.piece_bytes, THRESHOLDS.bytes_per_unit = 2, 1, 1
        THRESHOLDS.many_elements = 0
    client = SearchClient.alone()
    client.do(
        "FT.CREATE index PREFIX 1 b SCHEMA title TEXT SORTABLE genre TAG year NUMERIC cost AS price NUMERIC",
        "HSET b1 title 'Time machines' genre fiction year 1895 cost 8 note old",
        "HSET b2 title 'a machine' genre science year 1999 cost 30.5",
        "HSET b3 title Circles genre fiction year 2011 cost 3",
        "HSET b4 title Zebras genre fiction year 950 cost 10",
        "HSET b5 title nameless",
    )
    return client


@pytest.fixture
def documents():
    client = SearchClient.alone()
    client.do(
        "FT.CREATE index ON JSON SCHEMA $.name AS name TAG $.price AS price NUMERIC $.rank AS rank NUMERIC SORTABLE",
        """JSON.SET a $ '{"name":"pen","price":9,"rank":2,"stock":100,"code":"100"}'""",
        """JSON.SET b $ '{"name":"ink","price":1700000000.123456,"rank":1,"stock":20,"code":"20"}'""",
    )
    return client


def text_of(value):
    if isinstance(value, list):
        return f"[{','.join(map(text_of, value))}]"
    return "null" if value is None else value.decode()


def rows(client, steps, query="*", *more):
    """The rows as `name=value name=value | name=value ...`."""
    found = client.run("FT.AGGREGATE", "index", query, *shlex.split(steps), *more)[1:]
    pairs = ([f"{name.decode()}={text_of(value)}" for name, value in zip(r[::2], r[1::2], strict=True)] for r in found)
    return " | ".join(map(" ".join, pairs))


STEPS = {
    "LOAD 3 @__key @note missing LIMIT 0 2": "__key=b1 note=old | __key=b2",
    "LOAD 4 price AS p cost LIMIT 1 1": "p=30.5 cost=30.5",
    "LOAD * LIMIT 4 9": "title=nameless",
    "LOAD * FILTER exists(@note) GROUPBY 1 @note": "note=old",
    "LOAD * SORTBY 1 @year MAX 1": "title=Zebras genre=fiction year=950 cost=10",
    "APPLY @price*2 AS twice LIMIT 3 2": "price=10 twice=20 | twice=null",
    "APPLY @year+1 AS year APPLY 1+1 LIMIT 0 1": "year=1896 1+1=2",
    "FILTER \"@genre == 'fiction' && @year < 2000\"": "genre=fiction year=1895 | genre=fiction year=950",
    "FILTER '@year > $least' PARAMS 2 least 2000": "year=2011",
    "SORTBY 1 @year": "year=950 | year=1895 | year=1999 | year=2011 | ",
    "SORTBY 2 @year DESC MAX 2 LOAD 1 __key": "year=2011 __key=b3 | year=1999 __key=b2",
    "SORTBY 4 @genre ASC @price DESC LIMIT 2 2": "genre=fiction price=3 | genre=science price=30.5",
    "SORTBY 2 @genre DESC LOAD 1 __key GROUPBY 1 @__key": "__key=b2 | __key=b1 | __key=b3 | __key=b4 | __key=b5",
    "SORTBY 1 @title MAX 2": "title=a machine | title=circles",
    "SORTBY 2 @title @year MAX 2": "title=a machine year=1999 | title=circles year=2011",
    "LOAD 1 cost SORTBY 1 @cost MAX 2": "cost=10 | cost=3",
    "SORTBY 1 @year MAX 2 SORTBY 1 @price MAX 1": "year=1895 price=8",
    "SORTBY 1 @year FILTER @year>1900 LIMIT 0 1": "year=1999",
    "LIMIT 0 2 SORTBY 2 @year DESC": "year=2011 | year=1999",
    "GROUPBY 1 @genre REDUCE COUNT 0 AS n": "genre=fiction n=3 | genre=science n=1 | genre=null n=1",
    "GROUPBY 1 genre REDUCE count 0 AS n GROUPBY 1 @n REDUCE TOLIST 1 genre AS all": (
        "n=3 all=[fiction] | n=1 all=[science]"
    ),
    "GROUPBY 1 @genre REDUCE AVG 1 @price AS p FILTER @p<10": "genre=fiction p=7",
    "GROUPBY 0 REDUCE COUNT 0 REDUCE FIRST_VALUE 4 @title BY @year DESC": (
        "__generated_aliascount=5 __generated_aliasfirst_valuetitle,by,year,desc=circles"
    ),
    "LIMIT 0 2 APPLY 'split(@title, \" \")' AS w APPLY split('\"x,x\"') AS x GROUPBY 2 @w @x REDUCE COUNT 0 AS n": (
        "w=time x=x n=1 | w=machines x=x n=1 | w=a x=x n=1 | w=machine x=x n=1"
    ),
    "APPLY @year/0 AS q GROUPBY 1 @q REDUCE COUNT 0 AS n": "q=nan n=4 | q=null n=1",
    "FILTER 0 GROUPBY 0 REDUCE COUNT 0": "",
}  # fmt: skip


def test_steps(client):
    assert {steps: rows(client, steps) for steps in STEPS} == STEPS


REDUCERS = {
    "COUNT_DISTINCT 1 @genre": "2",
    "COUNT_DISTINCTISH 1 @title": "5",
    "SUM 1 @price": "51.5",
    "SUM 1 @title": "0",
    "AVG 1 @price": "12.875",
    "AVG 1 @title": "nan",
    "MIN 1 @year": "950",
    "MAX 1 @cost": "30.5",
    "MAX 1 @genre": "science",
    "MIN 1 @nothing": "null",
    "STDDEV 1 @price": "12.1131815254",
    "QUANTILE 2 @price 0": "3",
    "QUANTILE 2 @price 0.5": "8",
    "QUANTILE 2 @price 0.51": "10",
    "QUANTILE 2 @price 1": "30.5",
    "TOLIST 1 @genre": "[fiction,science]",
    "FIRST_VALUE 1 @title": "time machines",
    "FIRST_VALUE 3 @title BY @year": "zebras",
    "FIRST_VALUE 4 @year BY @genre DESC": "1999",
    "RANDOM_SAMPLE 2 @year 9": "[1895,1999,2011,950]",
}


def test_reducers(client):
    found = {one: rows(client, f"LOAD 2 cost nothing GROUPBY 0 REDUCE {one} AS r")[2:] for one in REDUCERS}
    assert found == REDUCERS


def test_each_value_may_be_in_a_sample(client):
    samples = {rows(client, "GROUPBY 0 REDUCE RANDOM_SAMPLE 2 @year 1 AS r") for _ in range(80)}
    assert samples == {"r=[1895]", "r=[1999]", "r=[2011]", "r=[950]"}


ERRORS = {
    "APPLY @note AS x": "Property 'note' not loaded nor in schema",
    "GROUPBY 1 @genre SORTBY 1 @year": "Property 'year' not loaded nor in pipeline",
    "GROUPBY 1 @genre LOAD 1 @year": "LOAD must come before the first GROUPBY",
    "SORTBY 1 @__score": "needs ADDSCORES",
    "APPLY @title+1 AS x": "the operator + needs a number, not the text 'time machines'",
    "GROUPBY 1 @genre REDUCE COUNT 0 AS genre": "'genre' specified more than once",
    "GROUPBY 0 REDUCE MEDIAN 1 @year": "REDUCE must be one of COUNT,",
    "GROUPBY 0 REDUCE COLLECT 0": "COLLECT is not supported",
    "GROUPBY 0 REDUCE SUM 0": "REDUCE SUM lacks an argument",
    "GROUPBY 0 REDUCE COUNT 1 @year": "Unknown argument 'year' in REDUCE COUNT",
    "GROUPBY 0 REDUCE QUANTILE 2 @year 2": "a number from 0 to 1",
    "GROUPBY 0 REDUCE FIRST_VALUE 3 @year NEAR @price": "Unknown argument 'NEAR'",
    "GROUPBY 0 REDUCE FIRST_VALUE 4 @year BY @price UP": "Unknown argument 'UP'",
    "GROUPBY 2 @genre": "announces 2 arguments",
    "SORTBY 2 DESC @year": "each before its ASC or DESC",
    "LIMIT 0 -1": "LIMIT needs a whole number",
    "REDUCE COUNT 0": "Unknown argument 'REDUCE' in FT.AGGREGATE",
    "WITHSCHEMA": "WITHSCHEMA is not supported",
}


def test_errors_name_their_cause(client):
    for steps, cause in ERRORS.items():
        assert cause in client.refusal(f"FT.AGGREGATE index * {steps}")


@pytest.mark.parametrize(
    ("make", "most"),
    [
        (lambda count: ["APPLY", "1", "AS", "x"] * count, 128),
        (lambda count: ["LOAD", 1, "first", "LOAD", count - 1, *range(count - 1)], 1024),
        (lambda count: ["LOAD", 1, "n" * count], 4096),
        (lambda count: ["SORTBY", count, *["@year"] * count], 32),
        (lambda count: ["LOAD", "*", "GROUPBY", count, *range(count)], 32),
        (lambda count: ["GROUPBY", 0, *[w for one in range(count) for w in ("REDUCE", "COUNT", 0, "AS", one)]], 256),
        (lambda count: ["GROUPBY", 0, "REDUCE", "RANDOM_SAMPLE", 2, "@year", count], 1000),
    ],
)
def test_an_aggregation_at_a_limit_works_and_a_larger_one_is_refused(make, most):
    client = SearchClient.alone()
    client.do("FT.CREATE index SCHEMA year NUMERIC", "HSET k year 1")
    assert len(client.run("FT.AGGREGATE", "index", "*", *make(most))) == 2
    assert b"%d" % most in client.error("FT.AGGREGATE", "index", "*", *make(most + 1))


def test_the_first_number_counts_matches_or_groups(client):
    for steps, total in {"LIMIT 0 0": 5, "GROUPBY 1 @genre LIMIT 0 0": 3, "FILTER @year>1900": 2}.items():
        assert client.do(f"FT.AGGREGATE index * {steps}")[0] == total


def test_only_a_last_sortby_without_any_limit_returns_ten_rows(client):
    client.do(*[f"HSET b1{number} year {number}" for number in range(10)])
    for steps, count in {
        "": 15,
        "SORTBY 1 @year": 10,
        "SORTBY 1 @year MAX 12": 12,
        "SORTBY 1 @year LIMIT 2 99": 13,
    }.items():
        assert len(client.do(f"FT.AGGREGATE index * {steps}")) == 1 + count
    assert rows(client, "SORTBY 1 @year GROUPBY 0 REDUCE COUNT 0 AS n") == "n=15"


def test_the_index_sorts_as_the_step_does_and_only_the_first_documents_are_read(client, monkeypatch):
    draw = random.Random(1)
    for number in range(60):
        client.do(f"HSET b:{number} year {draw.randrange(9)} title {''.join(draw.choices('aAbB', k=2))}")
    for name, direction, count in itertools.product(("year", "title"), ("ASC", "DESC"), (1, 7, 70)):
        steps = f"SORTBY 2 @{name} {direction} LIMIT 0 {count} LOAD 1 __key"
        assert rows(client, steps) == rows(client, f"FILTER 1 {steps}")
    from elastickv.redis_api.search.execution.searcher import Searcher

    opened, content = set(), Searcher.content
    monkeypatch.setattr(Searcher, "content", lambda found, hit: opened.add(hit.key) or content(found, hit))
    assert rows(client, "LOAD 1 genre SORTBY 2 @year DESC LIMIT 0 1") == "genre=fiction year=2011"
    assert opened == {b"b3"}


def test_scores_are_those_of_a_search(client):
    _, *found = client.do("FT.SEARCH index machine WITHSCORES NOCONTENT SCORER TFIDF")
    expected = " | ".join(
        f"__score={float(s):.12g} __key={k.decode()}" for k, s in zip(found[::2], found[1::2], strict=True)
    )
    assert rows(client, "ADDSCORES SCORER TFIDF LOAD 1 __key SORTBY 2 @__score DESC", "machine") == expected
    assert rows(client, "VERBATIM LOAD 1 __key", "machine") == "__key=b2"


def test_distances_are_in_the_rows_without_load():
    client = SearchClient.alone()
    client.do("FT.CREATE index SCHEMA route TAG v VECTOR FLAT 6 TYPE FLOAT32 DIM 1 DISTANCE_METRIC L2")
    for key, route, number in (("a", "far", 3), ("b", "near", 1), ("c", "near", 2), ("d", "far", 9)):
        client.run("HSET", key, "route", route, "v", floats(number))
    vector = ("PARAMS", 2, "v", floats(0), "DIALECT", 2)
    assert (
        rows(client, "LOAD 2 __key __v_score", "*=>[KNN 2 @v $v]", *vector)
        == "__v_score=1 __key=b | __v_score=4 __key=c"
    )
    within = "@v:[VECTOR_RANGE 10 $v]=>{$yield_distance_as: d}"
    steps = "GROUPBY 1 @route REDUCE AVG 1 d AS mean SORTBY 1 @mean MAX 5"
    assert rows(client, steps, within, *vector) == "route=near mean=2.5 | route=far mean=9"


def test_a_json_path_loads_numbers_as_numbers_and_strings_as_texts(documents):
    assert rows(documents, "LOAD 3 $.stock AS n SORTBY 1 @n") == "n=20 | n=100"
    assert rows(documents, "LOAD 3 $.code AS n SORTBY 1 @n") == "n=100 | n=20"


def test_a_stored_number_keeps_its_digits_and_a_computed_one_has_twelve(documents):
    assert rows(documents, "APPLY @price+0 AS sum LIMIT 1 1") == "price=1700000000.123456 sum=1700000000.12"


def test_after_load_all_an_expression_has_only_the_sortable_fields_of_a_json_document(documents):
    whole = documents.do("JSON.GET a").decode()
    assert rows(documents, "LOAD * APPLY @rank AS r LIMIT 0 1") == f"$={whole} rank=2 r=2"
    assert "also LOAD this field" in documents.refusal("FT.AGGREGATE index * LOAD * APPLY @price AS p")
    assert rows(documents, "LOAD * LOAD 1 price FILTER @price<10 GROUPBY 1 @name") == "name=pen"


def test_resp3_has_maps_except_for_glide(client):
    client.do("HELLO 3")
    command = "FT.AGGREGATE index @genre:{science} LOAD 1 year"
    results = [{b"extra_attributes": {b"year": b"1999"}, b"values": []}]
    assert client.do(command) == {
        b"attributes": [], b"format": b"STRING", b"results": results, b"total_results": 1, b"warning": []
    }  # fmt: skip
    client.do("CLIENT SETINFO LIB-NAME GlidePy")
    assert client.do(command) == [1, [b"year", b"1999"]]


def test_the_timeout_also_ends_the_steps(client):
    client.state.stopwatch_ns = itertools.count(step=1_000_000).__next__
    assert client.do("FT.AGGREGATE index * TIMEOUT 5000 FILTER 0+0") == [0]
    assert "Timeout limit" in client.refusal(f"FT.AGGREGATE index * TIMEOUT 5000 FILTER 0{'+0' * 1000}")


async def test_groups_that_exceed_the_budget_of_clients_end_their_client_only(node):
    greedy, other = SearchClient(node), SearchClient(node)
    other.do("FT.CREATE index SCHEMA tag TAG", f"HSET k tag {','.join(map(str, range(1000)))}")
    other.do("CONFIG SET maxmemory-clients 1mb")
    steps = "APPLY split(@tag) AS a APPLY @a AS b APPLY @a AS c GROUPBY 3 @a @b @c LIMIT 0 1"
    assert greedy.send(f"FT.AGGREGATE index * {steps}") == b""
    assert other.send("PING") == b"+PONG\r\n"
    await eventually(lambda: other.state.jobs.idle and not other.state.budget.crowded)
    assert other.state.budget.shed_count == 1
    assert other.send("PING") == b"+PONG\r\n"


@pytest.mark.parametrize(("options", "groups"), [("SORTABLE", 2), ("SORTABLE UNF", 4), ("", 4)])
def test_a_sortable_field_is_grouped_and_filtered_in_lower_case(options, groups):
    client = SearchClient.alone()
    client.do(f"FT.CREATE index SCHEMA country TAG {options}")
    client.do(*(f"HSET {name} country {name}" for name in ("Peru", "PERU", "peru", "Chile")))
    assert rows(client, "GROUPBY 1 @country GROUPBY 0 REDUCE COUNT 0 AS n") == f"n={groups}"
    assert bool(rows(client, """FILTER '@country=="chile"'""")) == (groups == 2)
    assert rows(client, """LOAD 1 @country FILTER '@country=="Chile"'""") == "country=Chile"


def test_a_limit_before_sortby_cuts_the_sorted_groups(client):
    steps = "GROUPBY 1 @year LIMIT 1 2 SORTBY 2 @year DESC"
    assert (
        rows(client, steps) == rows(client, "GROUPBY 1 @year SORTBY 2 @year DESC LIMIT 1 2") == "year=1999 | year=1895"
    )


def test_return_knows_the_names_that_load_knows(client):
    found = client.do("FT.SEARCH index zebras RETURN 6 __key AS key title AS name")
    assert found == [1, b"b4", [b"key", b"b4", b"name", b"Zebras"]]
