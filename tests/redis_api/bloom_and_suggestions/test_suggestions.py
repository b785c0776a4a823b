"""The commands of autocomplete."""

from random import Random

import pytest

from elastickv.redis_api.codecs.replies import encode
from elastickv.redis_api.values.suggestions import dictionary
from elastickv.redis_api.values.suggestions.dictionary import Dictionary
from elastickv.redis_api.values.suggestions.kind import KIND, packed
from tests.kit.bloom_and_suggestions import draw_for_dictionary, execute_on_dictionary
from tests.kit.clients.resp import words
from tests.kit.thresholds import set_thresholds


def payload_of(strings):
    return KIND.compact(b"", strings, lambda: None)


def test_ranks_depend_on_the_score_and_on_what_is_left_to_type(redis):
    for text, score in {"Ber": 1, "Berlin": 10, "Bergen op Zoom": 12, "Bern": 1, "Barcem": 4, "Oslo": 99}.items():
        redis.run("FT.SUGADD", "s", text, score)
    assert redis.run("FT.SUGGET", "s", "bER") == [b"Ber", b"Berlin", b"Bergen op Zoom", b"Bern"]
    ranks = redis.reply(words("FT.SUGGET", "s", "ber", "FUZZY", "WITHSCORES"))[1::2]
    assert ranks == [2147483648, 5, 3.464101552963257, 0.7071067690849304, 0.25]


@pytest.mark.parametrize(
    ("entries", "pairs", "letters"), [(3, 1, "abA"), (4, 12, "asßÄä中😀"), (32, 2, "abc"), (3, 2, 'ad"\\\1')]
)
def test_random_commands_agree_with_the_model(redis, entries, pairs, letters):
    set_thresholds(suggestion_entries=entries, frontier_pairs=pairs)
    rng, model = Random(entries), {}

    def compare(name, *arguments):
        expected = encode(execute_on_dictionary(model, name, arguments))
        assert redis.encoded(words(name, "s", *arguments)) == expected, (name, arguments)

    for step in range(500):
        compare(*draw_for_dictionary(rng, letters, 6))
        if step == 300:
            redis.run("RESTORE", "s", 0, redis.run("DUMP", "s"), "REPLACE")
    for text in rng.sample(list(model), len(model)):
        compare("FT.SUGDEL", text)
        compare("FT.SUGGET", text[:1])
    assert redis.run("EXISTS", "s") == 0


@pytest.mark.parametrize("highest_score", [1, 1000])
def test_a_prefix_of_all_suggestions_reads_few_nodes(redis, monkeypatch, highest_score):
    rng, read, node = Random(0), [], Dictionary.node
    texts = sorted(b"a%d" % number for number in range(10_000))
    redis.run("RESTORE", "s", 0, payload_of([packed(text, rng.randint(1, highest_score), b"") for text in texts]))
    monkeypatch.setattr(Dictionary, "node", lambda self, id: read.append(id) or node(self, id))
    assert len(redis.run("FT.SUGGET", "s", "a")) == 5
    assert 3 <= len(read) <= 11


def test_a_fuzzy_search_decodes_few_leaves(redis, monkeypatch):
    rng, decoded, decode = Random(0), [], dictionary.decode
    texts = sorted({bytes(rng.choices(range(ord("a"), ord("z") + 1), k=8)) for _ in range(10_000)})
    redis.run("RESTORE", "s", 0, payload_of([packed(text, 1, b"") for text in texts]))
    monkeypatch.setattr(dictionary, "decode", lambda raw: decoded.append(decode(raw)) or decoded[-1])
    assert redis.run("FT.SUGGET", "s", b"q" + texts[5000][1:], "FUZZY") == [texts[5000]]
    assert 1 <= sum(node.is_leaf for node in decoded) <= 10


def test_long_suggestions_and_their_payloads(redis):
    texts = [b"X" * 1022 + b"%d" % number for number in range(10, 50)]
    for text in texts:
        redis.run("FT.SUGADD", "s", text, 1, "PAYLOAD", text[-2:])
    assert max(map(len, redis.store.engine.data.values())) < 8192
    redis.run("FT.SUGADD", "s", texts[0], 1, "PAYLOAD", "")
    assert redis.run("FT.SUGGET", "s", "x", "WITHPAYLOADS", "MAX", 2) == [texts[0], None, texts[1], b"11"]


def test_errors_name_their_cause_and_change_nothing(redis):
    redis.run("FT.SUGADD", "s", "a", "3e38")
    before = dict(redis.store.engine.data)
    for *arguments, cause in (
        ("a", "3e38", "INCR", "PAYLOAD", "p", b"invalid score"),
        ("b", "inf", b"invalid score"),
        ("b", "nan", b"invalid score"),
        ("b", 1, "PAYLOAD", b"syntax"),
        ("b", 1, "PAYLOAD", bytes((1 << 20) + 1), b"1048576 bytes"),
        ("b" * 1025, 1, b"1024 bytes"),
        (b"\xff", 1, b"UTF-8"),
        ("a\0", 1, b"U+0000"),
    ):
        assert cause in redis.error("FT.SUGADD", "s", *arguments)
    valid = packed(b"a", 1, b"")
    for strings in ([], [valid, valid], [valid[:-1]], [packed(b"\xff", 1, b"")], [packed(b"a", float("nan"), b"")]):
        assert redis.error("RESTORE", "new", 0, payload_of(strings)) == b"ERR Bad data format"
    assert [redis.run("FT.SUGADD", key, "", 1) for key in ("s", "new")] == [1, 0]
    assert dict(redis.store.engine.data) == before
