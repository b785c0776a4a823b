"""The filling of an index is long work."""

import asyncio

import pytest

from elastickv.thresholds import THRESHOLDS
from tests.kit.clients.searching import SearchClient
from tests.kit.eventually import eventually


@pytest.mark.parametrize("end", ["filled", "dropped", "flushed", "deposed"])
async def test_a_filling_is_shown_until_it_ends(node, end):
    THRESHOLDS.filled_documents, client = 1, SearchClient(node)
    long_work = client.store.long_work
    for number in range(200):
        client.run("HSET", f"k{number:03}", "text", "x" * 50)
    client.do("FT.CREATE index SCHEMA text TEXT")
    await eventually(lambda: any(4 * work.done_bytes > work.total_bytes for work in long_work.progress()), pause=0)
    client.store.gate = asyncio.Event()
    (work,) = long_work.progress()
    assert (work.kind, work.step) == ("filling", "search index 'index'")
    assert 200 * 50 < work.total_bytes < 200 * 150
    assert abs(work.done_bytes / work.total_bytes - client.info("percent_indexed")) < 0.1
    if end == "deposed":
        client.store.serving = False
        for hook in client.store.hooks.on_not_serving:
            hook()
    elif end != "filled":
        client.do("FT.DROPINDEX index" if end == "dropped" else "FLUSHALL")
    client.store.gate.set()
    await eventually(lambda: not long_work.progress())
    assert end != "filled" or client.info("num_docs") == 200
