"""A node with a large state collects changes in its write buffer, and writes them a few blocks at a time."""

from __future__ import annotations

from collections.abc import AsyncIterator
from contextlib import asynccontextmanager
from pathlib import Path
from random import Random

import pytest

from elastickv.app.memory import MemoryShares
from elastickv.app.parts import _group_settings
from elastickv.config.load import load
from elastickv.errors import Fault, KvError
from elastickv.kv.views.layers import Puts
from elastickv.kv.views.view import View
from elastickv.runtime.copies.digests import digest_at
from elastickv.runtime.group import Group
from elastickv.runtime.settings import memtable_most_bytes
from elastickv.runtime.store import GroupStore
from elastickv.storage.engine import WriteBatch
from tests.kit.clusters.single_group import single_group
from tests.kit.eventually import eventually
from tests.kit.noise import incompressible

KEYS = [b"%05d" % number for number in range(4000)]
LIMIT = 100_000


class Node:
    def __init__(self, group: Group, store: GroupStore) -> None:
        self.store, self.flushing, self.replica, self.view = store, group.flushing, group.replica, store.view
        self.reserve = group.reserve
        self.rng = Random(1)
        self.model: Puts = {}

    async def write(self, puts: Puts, deleted: tuple[bytes, bytes] | None = None) -> None:
        """Write one entry, and wait until it is in the buffer or the state."""

        def body(view: View) -> None:
            if deleted:
                view.delete_range(*deleted)
                self.model |= {key: None for key in self.model if deleted[0] <= key < deleted[1]}
            for key, value in puts.items():
                view.delete(key) if value is None else view.put(key, value)
            self.model |= puts

        await self.store.execute(body)
        target = self.replica.machine.index
        while self.flushing.buffering.end.mark.index < target:
            self.flushing._begin()
            await (self.flushing._when_idle() if self.flushing.busy else self.store.read_barrier())

    async def overwrite(self, count: int = 50) -> None:
        await self.write(dict.fromkeys(self.rng.sample(KEYS, count), self.rng.randbytes(100)))

    def check(self) -> None:
        assert dict(self.view.scan(b"0", b"9")) == {key: value for key, value in self.model.items() if value}


@asynccontextmanager
async def large_node(path: Path, **changes: float) -> AsyncIterator[Node]:
    settings = {"memtable_bytes": 40_000, "unbuffered_bytes": 40_000, "memtable_most_bytes": LIMIT}
    async with single_group(path, **settings | {"flush_chunk_keys": 64, "flush_interval": 1000} | changes) as parts:
        node = Node(*parts)
        if node.view.get(KEYS[0]) is None:
            await node.write(dict.fromkeys(KEYS, incompressible(100)))
        node.flushing.check_space()
        assert node.flushing.buffering.limit == LIMIT
        yield node


async def test_the_oldest_blocks_are_written_and_a_crash_loses_nothing(tmp_path: Path) -> None:
    async with large_node(tmp_path) as node:
        first = node.flushing.flushed_index
        for _ in range(4):
            await node.overwrite()
        assert node.flushing.flushed_index == first
        assert {value for _, value in node.replica.engine.scan(b"0", b"9")} == {incompressible(100)}
        for _ in range(25):
            await node.overwrite()
            assert LIMIT // 2 < node.view.buffer.size_bytes < LIMIT
        await node.write({b"01500": b"after the range"}, deleted=(b"01000", b"02000"))
        await node.write({b"01501": b"in the next entry"})
        assert first < node.flushing.flushed_index < node.replica.machine.index - 5
        node.check()
        # As after kill -9: nothing is flushed at the end.
        node.flushing._stopped = True
    async with large_node(tmp_path) as restarted:
        assert restarted.view.buffer.key_count > 300
        assert restarted.flushing.flushes == 0, "the start itself has put the changes into the buffer"
        restarted.model = node.model
        restarted.check()


async def test_a_stop_that_takes_too_long_leaves_the_rest_in_the_log(tmp_path: Path) -> None:
    async with large_node(tmp_path, stop_flush_seconds=1000) as node:
        for _ in range(20):
            await node.overwrite()
        first = node.flushing.flushed_index
        await node.store.execute(lambda view: view.put(KEYS[0], b"not in the buffer"))
        node.model[KEYS[0]] = b"not in the buffer"
        last, written, commit = node.replica.machine.index, [], node.flushing.commit

        async def slow_commit(batch: WriteBatch, *, pause: bool = True) -> None:
            await commit(batch, pause=pause)
            written.append(batch)
            if len(written) == 3:
                node.flushing._stop_at -= 1000

        node.flushing.commit = slow_commit
    assert len(written) == 4, "the last commit only advances the index"
    assert first < written[-1].applied.index < last, "the oldest changes are written first"
    async with large_node(tmp_path) as restarted:
        restarted.model = node.model
        restarted.check()


async def test_digests_and_long_reads_include_the_buffer_and_a_flush_empties_it(tmp_path: Path) -> None:
    async with large_node(tmp_path) as node:
        used = node.store.used_bytes()
        await node.overwrite()
        assert node.store.used_bytes() >= used + 50 * 105
        index = node.replica.machine.index
        digest = await digest_at(node.replica, node.flushing, node.reserve, index)
        snapshot = node.store.fixed_view(lambda: None)
        await node.flushing.flush()
        assert (node.view.buffer.blocks, node.flushing.flushed_index) == ([], index)
        assert await digest_at(node.replica, node.flushing, node.reserve, index) == digest
        assert dict(snapshot.scan(b"0", b"9")) == dict(node.replica.engine.scan(b"0", b"9")) == node.model
        snapshot.close()


async def test_large_values_and_runs_of_deletions_do_not_wait(tmp_path: Path) -> None:
    async with large_node(tmp_path) as node:
        await node.write(dict.fromkeys(KEYS[100:200]))
        assert node.flushing.flushed_index == node.replica.machine.index
        await node.write({KEYS[0]: bytes(5 << 20)})
        assert node.flushing.flushed_index == node.replica.machine.index


@pytest.mark.parametrize(("entries", "value"), [(5, b"v"), (1000, bytes(LIMIT // 5))], ids=["entries", "bytes"])
async def test_a_hot_key_does_not_keep_the_log_from_being_truncated(tmp_path: Path, entries: int, value: bytes) -> None:
    async with large_node(tmp_path, buffer_entries=entries) as node:
        lags = []
        for _ in range(12):
            await node.write({KEYS[0]: value})
            lags.append(node.replica.machine.index - node.flushing.flushed_index)
        assert 3 < max(lags) <= 5


@pytest.mark.parametrize("reason", ["age", "idle", "maxmemory"])
async def test_the_buffer_is_emptied(tmp_path: Path, reason: str) -> None:
    async with large_node(tmp_path) as node:
        await node.overwrite()
        assert node.view.buffer.key_count >= 50
        if reason == "maxmemory":
            node.view.most_buffered = 0
            node.flushing.check_space()
            await node.overwrite()
        else:
            setting = "buffer_seconds" if reason == "age" else "flush_interval"
            object.__setattr__(node.replica.settings, setting, 0.01)
        await eventually(lambda: node.flushing.flushed_index == node.replica.machine.index)
        assert not node.view.buffer.key_count
        node.check()


def test_flags_limit_what_otherwise_grows_with_the_state_and_the_memory() -> None:
    default = _group_settings(load({}, {}), MemoryShares(4 << 30))
    assert (default.memtable_bytes, default.flush_interval, default.buffer_seconds) == (32 << 20, 5, 300)
    assert default.memtable_most_bytes > 0
    given = _group_settings(
        load({"storageMemtableBytes": "8mb", "storageFlushInterval": "2s"}, {}), MemoryShares(4 << 30)
    )
    assert (given.memtable_bytes, given.memtable_most_bytes, given.buffer_seconds) == (8 << 20, 0, 2)
    assert [memtable_most_bytes(size << 20) >> 20 for size in (384, 2048, 65_536)] == [24, 128, 256]


async def test_a_flush_may_fail_after_the_state_has_got_its_last_entry(tmp_path, monkeypatch):
    async with large_node(tmp_path) as node:
        flushing, write_frozen = node.flushing, node.flushing._write_frozen

        async def fail_afterwards(mark):
            await write_frozen(mark)
            raise KvError(Fault.DISK_FULL)

        await node.store.execute(lambda view: view.put(b"other", b"key"))
        with monkeypatch.context() as patch:
            patch.setattr(flushing, "_write_frozen", fail_afterwards)
            patch.setattr(flushing, "_callers", 1)
            await eventually(flushing._begin)
            await flushing._when_idle()
        for _ in range(3):
            await node.overwrite()
        node.check()


async def test_no_digest_has_the_changes_of_a_later_entry_that_were_flushed_before_a_crash(tmp_path, monkeypatch):
    async with large_node(tmp_path) as node:
        await node.store.execute(lambda view: view.put(b"other", b"key"))
        index = node.replica.machine.index
        with monkeypatch.context() as patch:  # as after a start with one more entry, which is not applied yet
            patch.setattr(node.replica.log, "last_index", lambda: index + 1)
            node.flushing.written_index = index + 1
            await eventually(node.flushing._begin)
        await node.flushing._when_idle()
        with pytest.raises(KvError, match="no longer has the state"):
            await digest_at(node.replica, node.flushing, node.reserve, index)
