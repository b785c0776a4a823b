"""Phrases, SLOP and INORDER in documents with several TEXT fields."""

from elastickv.redis_api.search.execution import proximity
from tests.kit.clients.searching import SearchClient


async def test_the_fields_count_as_one_text_in_the_order_of_the_schema(sealing):
    sealing.do(
        "FT.CREATE index SCHEMA a TEXT b TEXT c TEXT tag TAG",
        "HSET next b 'shoe shop' a 'dark red'",
        "HSET apart a red b 'and very old' c shoe",
        "HSET reversed a shoe b red",
        "HSET skipping a red c shoe",
        "HSET tagged a red tag x",
    )
    await sealing.upkeep()
    for query, options, keys in (
        ("red shoe", "SLOP 0", "next reversed skipping"),
        ("red shoe", "SLOP 1 INORDER", "next skipping"),
        ("red shoe", "SLOP 2", "apart next reversed skipping"),
        ("red shoe", "INORDER", "apart next skipping"),
        ('"dark red shoe shop"', "", "next"),
        ('@a:"red shoe"', "", ""),
        ("@a|c:(red shoe)", "SLOP 1", "skipping"),
        ("@a:red @c:shoe", "SLOP 1", "skipping"),
        ("@a:red @c:shoe", "SLOP 2", "apart skipping"),
        ("red (shoe | @tag:{x})", "SLOP 0 INORDER", "next skipping tagged"),
    ):
        assert sorted(sealing.keys(query, *options.split()).split()) == keys.split(), (query, options)


def test_the_lengths_of_fields_are_computed_only_if_a_match_may_span_them(monkeypatch):
    client, measured, field_ends = SearchClient.alone(), [], proximity.field_ends
    monkeypatch.setattr(proximity, "field_ends", lambda *given: measured.append(given[2].name) or field_ends(*given))
    client.do("FT.CREATE index SCHEMA a TEXT b TEXT", "HSET k a red b 'old shoe'")
    assert (client.keys('"red shoe"'), measured) == ("", [])
    assert (client.keys('"red old"'), set(measured)) == ("k", {b"a"})
