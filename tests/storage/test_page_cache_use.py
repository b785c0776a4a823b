"""The page cache holds what clients use, and the event loop never waits for the device."""

import asyncio
import os
import re
import threading
import time
from contextlib import closing
from pathlib import Path

import pytest

from elastickv.storage.io.bulk import BulkReader, BulkThrottle
from elastickv.storage.io.page_cache import CachedFile, Extent
from elastickv.storage.io.page_loaders import PageLoaders
from elastickv.storage.io.threads import SYSTEM_THREADS
from tests.kit.clusters.machines import drop_from_cache
from tests.kit.cold_state import KEYS
from tests.kit.eventually import eventually


def bytes_read():
    return int(re.search(r"rchar: (\d+)", Path("/proc/thread-self/io").read_text())[1])


def test_a_cached_large_value_is_read_for_the_kernel_but_not_for_the_request_that_has_loaded_it(cold):
    """Only such a read keeps the value cached. The value of KEYS[77] has 700,000 bytes."""
    cold.fetch(lambda: cold.pages.of_key(KEYS[77]))
    before = bytes_read()
    assert cold.pages.of_key(KEYS[77]) == []
    assert bytes_read() - before < 20_000
    cold.pages._file._wanted.clear()  # as after the loads of further requests
    assert cold.pages.of_key(KEYS[77]) == []
    assert bytes_read() - before > 700_000


@pytest.mark.parametrize("is_direct", [True, False])
def test_bulk_reads_leave_the_cache_as_it_was_even_if_direct_reads_go_through_it(state, monkeypatch, is_direct):
    path = state / "data.mdb"
    content = path.read_bytes()
    drop_from_cache(path)
    if not is_direct:
        monkeypatch.setattr(os, "O_DIRECT", 0)
    with closing(CachedFile(path)) as file, closing(BulkReader(path, BulkThrottle(threading.Event()))) as reader:
        for offset in range(0, len(content), 40_960):
            file.load(offset, 4096)
        holes = file.holes(0, len(content))
        assert len(holes) > 100
        assert reader.read(0, len(content)) == content
        assert file.holes(0, len(content)) == holes


class FullQueue:
    """A device that accepts no read until it is released."""

    def __init__(self):
        self.released, self.calls = threading.Event(), []

    def announce(self, offset, size):
        self.calls.append(("announce", offset, threading.current_thread().name))
        assert self.released.wait(30)

    def load(self, offset, size):
        self.calls.append(("load", offset, threading.current_thread().name))


async def test_a_batch_is_announced_and_awaited_by_one_thread():
    device, loaded = FullQueue(), []
    loaders = PageLoaders(asyncio.get_running_loop(), SYSTEM_THREADS, time.monotonic)
    loaders.on_loaded = loaded.append
    extents = [Extent(device, offset, 1) for offset in range(3)]
    for extent in extents:
        loaders.load(extent)
    loaders.submit()
    await eventually(lambda: device.calls)
    assert (loaded, loaders.busy) == ([], 3)
    device.released.set()
    await eventually(lambda: loaded == extents)
    loaders.stop()
    calls = [("announce", 1), ("announce", 2), ("load", 0), ("load", 1), ("load", 2)]
    assert device.calls == [(*call, "page loader") for call in calls]
