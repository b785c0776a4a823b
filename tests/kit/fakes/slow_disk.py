"""A page cache before the engine of a `FakeStore`, in which each record is a page.

    disk = SlowDisk(store)
    disk.evict()                # now every record needs the disk
    with disk.held():           # no read ends meanwhile
        ...
    assert not disk.blocking    # the event loop has not read a cold record itself

The fetcher and its threads are those of a node.
"""

from __future__ import annotations

import asyncio
import threading
import time
from contextlib import contextmanager
from itertools import islice

from elastickv.kv.cold.fetching import Fetcher
from elastickv.storage.io.page_cache import Extent
from elastickv.storage.io.page_loaders import PageLoaders
from elastickv.storage.io.threads import SYSTEM_THREADS
from elastickv.storage.pages.uncached import WHOLE_SCAN
from tests.kit.eventually import eventually


class _Pages:
    """An engine or one of its snapshots, behind the cache."""

    def __init__(self, disk, engine):
        self._disk = disk
        self._engine = engine

    def get(self, key):
        self._disk.touch(key)
        return self._engine.get(key)

    def scan(self, start, end, *, reverse=False):
        for pair in self._engine.scan(start, end, reverse=reverse):
            self._disk.touch(pair[0])
            yield pair

    def close(self):
        """There is nothing to release."""

    def cold_pages(self):
        return self

    def of_key(self, key):
        return [Extent(self._disk, self._disk.cold[key], 1)] if key in self._disk.cold else []

    def of_range(self, start, end, reverse, records):
        keys = [key for key, _ in islice(self._engine.scan(start, end, reverse=reverse), records)]
        return [extent for key in keys for extent in self.of_key(key)], records if len(keys) == records else WHOLE_SCAN

    def of_file(self):
        return iter(())

    def has_sample(self, draw):
        return False


class SlowDisk:
    """Create it on the event loop, and `close` it in the end."""

    def __init__(self, store):
        self.cold = {}
        """The number of each record that is not cached."""
        self.blocking = []
        """The cold records that were read without a fetch."""
        self.loaded = []
        self._keys = []
        self._store = store
        self._runs = threading.Event()
        self._runs.set()
        loop, view, engine = asyncio.get_running_loop(), store.view, store.engine
        snapshot = engine.fixed_state
        engine.fixed_state = lambda: _Pages(self, snapshot())
        view.use_flushed(_Pages(self, engine))
        self.fetcher = Fetcher(
            PageLoaders(loop, SYSTEM_THREADS, time.monotonic), store.clock.stopwatch_ns, loop.call_soon
        )
        view.cold.start(self.fetcher, lambda: len(self.blocking), view.flushed)

    def evict(self, keeps=lambda key: key.startswith(b"m")):
        """Drop records from the cache. By default the metadata stay, because nearly every request reads them."""
        keys = [key for key in self._store.engine.data if not keeps(key)]
        self.cold = {key: number for number, key in enumerate(keys, len(self._keys))}
        self._keys += keys
        self._store.view.empty_cache()
        self.fetcher.fetched.clear()

    def touch(self, key):
        if self.cold.pop(key, None) is not None:
            self.blocking.append(key)

    def announce(self, offset, size):
        """`load` does all the work."""

    def load(self, offset, size):
        self._runs.wait()
        self.loaded.append(self._keys[offset])
        self.cold.pop(self._keys[offset], None)

    @contextmanager
    def held(self):
        self._runs.clear()
        try:
            yield
        finally:
            self._runs.set()

    async def until_reading(self, reads=1):
        """Wait until this many reads are in progress at the same time."""
        await eventually(lambda: self.fetcher.loaders.busy >= reads)

    def close(self):
        self._runs.set()
        self.fetcher.loaders.stop()
