"""FT.EXPLAIN and FT.PROFILE."""

import pytest

from tests.kit.clients.searching import SearchClient


@pytest.fixture
def client():
    client = SearchClient.alone()
    client.do(
        "FT.CREATE index SCHEMA t TEXT u TEXT tag TAG n NUMERIC v VECTOR FLAT 6 TYPE UINT8 DIM 1 DISTANCE_METRIC L2"
    )
    client.do(*(f"HSET k{n} t word{n % 3} tag {'ab'[n % 2]} n {n} v {n}" for n in range(10)), "DEL k0")
    return client


@pytest.mark.parametrize(
    ("query", "plan"),
    [
        ("'the @t:cats'", "@t:UNION { @t:cats @t:+cat(expanded) @t:cat(expanded) }"),
        ("'-x y' VERBATIM", "NOT { INTERSECT { x y } }"),
        ("'-x y' VERBATIM DIALECT 2", "INTERSECT { NOT { x } y }"),
        ("'\"x y\"=>{$weight: 2} | ~%z%'", "UNION { EXACT { x y } => { $weight: 2; } OPTIONAL { FUZZY{z} } }"),
        ("'@tag:{A|b*} @n:[(0 inf]'", "INTERSECT { TAG:@tag { a PREFIX{b*} } NUMERIC {0.000000 < @n <= inf} }"),
        ("@unknown:{a}", "<empty>"),
        (
            "'*=>[KNN 2 @v $v AS d]' PARAMS 2 v 1",
            "VECTOR { <WILDCARD> } => {K=2 nearest vectors in @v, yields distance as `d`}",
        ),
    ],
)
def test_explain_shows_the_parsed_query(client, query, plan):
    text = client.do(f"FT.EXPLAIN index {query}")
    assert " ".join(text.decode().split()) == plan
    assert client.do(f"FT.EXPLAINCLI index {query}") == text.split(b"\n")


def test_profile_counts_the_documents_of_each_condition_and_accounts_for_all_time(client):
    client.call.protocol, client.store.clock.step_ns = 3, 1000
    query = "'(word* | missing) @n:[0 4] @tag:{a}' LIMIT 0 1"
    reply = client.do(f"FT.PROFILE index SEARCH QUERY {query}")
    profile = reply.pop(b"profile")
    assert reply == client.do(f"FT.SEARCH index {query}")
    [root], phases = profile[b"Iterators profile"], profile[b"Result processors profile"]
    assert [(part[b"Type"], part[b"Counter"]) for part in (root, *root[b"Child iterators"], *phases)] == [
        (b"INTERSECT", 2),
        (b"UNION", 4),
        (b"NUMERIC", 2),
        (b"TAG", 4),
        (b"Index", 2),
        (b"Sorter", 1),
        (b"Loader", 1),
        (b"Reply", 1),
    ]
    words = root[b"Child iterators"][0][b"Child iterators"][0][b"Child iterators"]
    assert [(word[b"Term"], word[b"Size"]) for word in words] == [(b"word0", 3), (b"word1", 3), (b"word2", 3)]
    times = [profile[b"Parsing time"], profile[b"Pipeline creation time"], *(phase[b"Time"] for phase in phases)]
    assert min(times) > 0
    assert sum(times) == pytest.approx(profile[b"Total profile time"])


def test_profile_of_an_aggregation_in_resp2(client):
    query = "'word*=>[KNN 2 @v $v]' PARAMS 2 v 1 LOAD 1 n"
    reply, profile = client.do(f"FT.PROFILE index AGGREGATE LIMITED QUERY {query}")
    assert reply == client.do(f"FT.AGGREGATE index {query}")
    name, knn = profile[4]
    assert (name, knn[1], knn[5], knn[7][-1]) == (
        b"Iterators profile",
        b"VECTOR",
        2,
        b"The number of iterators in the union is 3",
    )
