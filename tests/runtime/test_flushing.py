"""How the changes in memory are split into commits."""

from random import Random

import pytest

from elastickv.runtime.disk.buffering import chunks_of, sorted_pieces

CHUNK = 4096


@pytest.mark.parametrize("count", [0, 1, CHUNK, CHUNK + 1, 10 * CHUNK + 77])
@pytest.mark.parametrize("in_order", [True, False])
def test_chunks_contain_all_keys_in_order(count: int, in_order: bool) -> None:
    keys = [b"E%09d" % number for number in range(count)]
    if not in_order:
        Random(1).shuffle(keys)
    puts = {key: None if key.endswith(b"7") else b"value of " + key for key in keys}
    chunks = list(chunks_of(puts, list(sorted_pieces(puts, CHUNK)), CHUNK))
    assert [pair for chunk in chunks for pair in chunk.items()] == sorted(puts.items())
    assert all(0 < len(chunk) < 2 * CHUNK for chunk in chunks)
    assert len(chunks) <= count // CHUNK + 2
