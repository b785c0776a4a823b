"""A long text is split into words in pieces, between which the event loop continues."""

from hypothesis import given
from hypothesis import strategies as st

from elastickv.redis_api.search.analysis.tokenizer import words_in_pieces, words_of
from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.searching import SearchClient
from tests.kit.thresholds import thresholds

LETTERS = [b"\\", b"\\", b" ", b".", b"-", b"\0", b"x", b"A", b"\xff", "Σ".encode(), "İ".encode()]


@given(st.lists(st.sampled_from(LETTERS), min_size=4, max_size=40).map(b"".join), st.integers(1, 6))
def test_the_size_of_the_pieces_changes_no_word(text, size):
    with thresholds(text_piece_bytes=size):
        assert [word for _, words in words_in_pieces(text) for word in words] == words_of(text)


async def test_a_long_word_of_escapes_is_sealed_in_many_steps(node):
    THRESHOLDS.text_piece_bytes, THRESHOLDS.block_rows = 1024, 1
    THRESHOLDS.slice_ns, THRESHOLDS.units_between_pauses = 0, 1
    client, word = SearchClient(node), "\\-" * 102_400
    client.do("FT.CREATE index SCHEMA text TEXT NOSTEM")
    client.run("HSET", "k", "text", word)
    before = client.store.executions
    await client.upkeep()
    assert client.store.executions - before > 200
    THRESHOLDS.slice_ns = 10**9
    assert (client.info("segments"), client.keys(word)) == (1, "k")
