"""The scorers. Their formulas are in docs/search.md; test_model.py tries them with random queries."""

import math

import pytest

from tests.kit.clients.searching import SearchClient


@pytest.fixture
def client():
    client = SearchClient.alone()
    client.do("FT.CREATE index SCHEMA title TEXT body TEXT tag TAG")
    return client


def scores(client, query, *options):
    _, *reply = client.run("FT.SEARCH", "index", query, "NOCONTENT", "WITHSCORES", "DIALECT", 2, *options)
    return {key.decode(): float(score) for key, score in zip(reply[::2], reply[1::2], strict=True)}


def test_the_exact_word_ranks_above_its_relatives(client):
    client.do(*(f"HSET {number} title 'close account'" for number in range(12)))
    client.do("HSET exact title 'accounting rules explained'")
    assert client.keys("accounting").split()[0] == "exact"


def test_a_word_counts_as_itself_as_an_inflected_form_and_as_its_stem(client):
    client.do("HSET typed title running", "HSET inflected title runs", "HSET stem title run", "HSET other title walk")
    in_one, in_two = math.log(1 + 3.5 / 1.5), math.log(1 + 2.5 / 2.5)
    assert scores(client, "running") == pytest.approx({"typed": in_one + in_two, "stem": in_one, "inflected": in_two})
    weighted = scores(client, "running=>{$weight: 3}")
    assert weighted == pytest.approx({"typed": 3 * in_one + in_two, "stem": in_one, "inflected": in_two})


def test_a_tag_is_a_term_and_all_text_fields_count(client):
    client.do("HSET a title red body red tag new", "HSET b title blue body red")
    of_word = math.log(1 + 0.5 / 2.5) * 2 * 2.2 / (2 + 1.2)
    assert scores(client, "@title:red @tag:{new}") == pytest.approx({"a": of_word + math.log(2)})


@pytest.mark.parametrize(
    ("scorer", "query", "expected"),
    [
        ("TFIDF", "tea", 2 * 1 / 2),
        ("TFIDF", "*", 1 / 2),
        ("TFIDF", "tea milk", (2 * 1 / 2 + 2 * 1 / 2) / 3),
        ("TFIDF.DOCNORM", "hot", 2 * 2 / 4),
        ("BM25", "tea", 2 * 1 / (1 + 0.6 * (1 + 2.5))),
        ("DISMAX", "tea | hot", 2),
        ("DOCSCORE", "tea", 1),
    ],
)
def test_the_other_scorers(client, scorer, query, expected):
    client.do("HSET a title 'tea hot hot milk'", "HSET b title water")
    assert scores(client, query, "SCORER", scorer)["a"] == pytest.approx(expected)


def test_the_language_of_a_query_replaces_that_of_the_index(client):
    client.do("FT.CREATE german LANGUAGE german SCHEMA title TEXT", "HSET a title Hunde")
    assert (client.keys("Hunden", index="german"), client.keys("Hunden", "LANGUAGE", "english", index="german")) == (
        "a",
        "",
    )
