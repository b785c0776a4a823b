"""A query scans new rows for its words, and finds what it would find in their dictionaries."""

from itertools import product
from random import Random

import pytest

from elastickv.redis_api.search.analysis.stemming import common_prefix, stems_of
from elastickv.redis_api.search.segments import unsealed
from tests.kit.clients.searching import SearchClient
from tests.kit.thresholds import set_thresholds

ENDINGS = (
    b"s es ies ied sses ed eed edly eedly ing ingly ying y e l ly li tional ency ancy ably ently izer ization ational "
    b"ation ator alism ality ally fulness ously ousness iveness ivity bility bly ogy ogist fully lessly alize icate "
    b"icity ical ful ness ative al ance er ic able ant ement ism ate ion at bl iz"
)


def test_all_english_words_begin_with_the_common_prefix_of_their_stem():
    roots = b"d l t y sk ski hop hopp id gent ug ear on sing new gener past possi geol succ inn even say w1 caf\xc3\xa9"
    endings = [b"", *ENDINGS.split()]
    words = list(map(b"".join, product(roots.split(), endings, endings)))
    stems = zip(words, stems_of(b"english", words), strict=True)
    assert [word for word, stem in stems if not word.startswith(common_prefix(b"english", stem))] == []


@pytest.mark.parametrize("options", ["", "LANGUAGE german", "STOPWORDS 1 hoped"])
@pytest.mark.parametrize("rare", [b"hopeless", "HÄUSER".encode(), "ΟΔΟΣ".encode(), b"sky\\-hope", b"\xff", b"x\xc3"])
async def test_scanned_rows_give_the_same_results_as_inverted_ones(node, options, rare):
    client, rng = SearchClient(node), Random(1)
    words = [b"Hope", b"hoped", b"hoping", b"hop", b"the", b"skies", b"sky", b"dying", b"lying", b"", rare]
    client.do(f"FT.CREATE index {options} SCHEMA text TEXT title TEXT NOSTEM")
    for number in range(20):
        text = rng.choice([b" ", b",\n", b"'"]).join(rng.choices(words, k=rng.randrange(9)))
        client.run("HSET", number, rng.choice(["text", "text", "title"]), text)
    queries = ["hope", "hoped", "sky hop", '"hope sky"', "die|lie", "haus", "häuser", "οδοσ", "sky\\-hope", "sky\\ hop"]

    def results(query):
        client.state.search_cache.clear()
        return client.run("FT.SEARCH", "index", query, "WITHSCORES", "NOCONTENT", "SLOP", 1, "LIMIT", 0, 20)

    scanned = list(map(results, queries))
    set_thresholds(scanned_terms=0)
    assert scanned == list(map(results, queries))
    assert scanned[0][0] > 0


@pytest.mark.parametrize(("words", "queries", "inversions"), [(1, 3, 0), (1, 40, 1), (300, 1, 1)])
async def test_rows_are_inverted_only_for_many_queries_or_matches(node, monkeypatch, words, queries, inversions):
    client, inverted, calls = SearchClient(node), unsealed.inverted, []
    monkeypatch.setattr(unsealed, "inverted", lambda *arguments: calls.append(1) or inverted(*arguments))
    client.do("FT.CREATE index SCHEMA text TEXT", "HSET a text hat", f"HSET b text '{'shoes ' * words}'")
    assert {client.keys("shoe") for _ in range(queries)} == {"b"}
    assert len(calls) == inversions
