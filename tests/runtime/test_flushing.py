"""How the changes in memory are split into commits, and when these begin."""

import asyncio
from random import Random
from types import SimpleNamespace

import pytest

from elastickv.runtime.disk.buffering import chunks_of, sorted_pieces
from elastickv.runtime.disk.flushing import Flusher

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


@pytest.mark.parametrize(("is_behind", "waits"), [(False, True), (True, False)])
async def test_a_commit_waits_for_a_long_write_but_not_for_long_and_not_again_at_once(is_behind, waits):
    loop, flusher = asyncio.get_running_loop(), Flusher.__new__(Flusher)
    flusher._replica = SimpleNamespace(clock=SimpleNamespace(monotonic=loop.time), stopping=False)
    flusher.backlog = SimpleNamespace(is_behind=is_behind)
    flusher._executor = SimpleNamespace(hooks=SimpleNamespace(has_long_write=[lambda: True]))
    flusher._reserve, flusher._callers, flusher._next_yield_at = SimpleNamespace(scarce=False), 0, 0.0
    for does_wait in (waits, False):
        waiting = asyncio.create_task(flusher._yield_to_long_write())
        await asyncio.sleep(0)
        assert waiting.done() is not does_wait
        loop.skipped += 0.5
        await waiting
