"""A node returns the free pages of its state to the file system."""

import asyncio
import random
import shutil
import threading
from collections.abc import AsyncIterator, Iterator
from contextlib import closing
from itertools import count
from pathlib import Path

import pytest

from elastickv.errors import KvError
from elastickv.kv.replication.state_machine import merge_entries
from elastickv.kv.views.layers import Layer
from elastickv.kv.views.merging import merged
from elastickv.runtime.disk import old_log
from elastickv.runtime.disk.defragmentation import _Defragmentation
from elastickv.storage.state.copy import LmdbCopy
from elastickv.storage.state.lmdb_engine import LmdbEngine
from elastickv.thresholds import THRESHOLDS
from tests.kit.clusters.group_cluster import GroupCluster, RunningNode, cluster
from tests.kit.eventually import eventually
from tests.kit.noise import incompressible
from tests.kit.similar_documents import document
from tests.kit.small_disk import SmallDisk, mounted

MIB = 1 << 20
VALUE = incompressible(MIB // 2)


@pytest.fixture
def disk(tmp_path: Path) -> Iterator[SmallDisk]:
    with mounted(tmp_path / "n1" / "state", 32) as mount:
        yield mount


@pytest.fixture
async def single(tmp_path: Path, disk: SmallDisk) -> AsyncIterator[GroupCluster]:
    """A node whose state has 1 MiB of data and 4 MiB of free pages."""
    made = GroupCluster(tmp_path, size=1, changes={"disk_reserve_bytes": 8 * MIB, "memtable_bytes": MIB // 4})
    await made.start()
    for number in range(10):
        await made.put(b"k%d" % number, VALUE)
    node = await made.leader()
    await node.group.flushing.flush()
    await node.store.execute(lambda view: view.delete_range(b"k2", b"l"))
    await node.group.flushing.flush()
    yield made
    await made.stop()


@pytest.fixture
def gate(monkeypatch: pytest.MonkeyPatch) -> threading.Event:
    """Copies wait until this is set."""
    opened, read = threading.Event(), LmdbCopy.read

    def wait(copy: LmdbCopy, offset: int, size: int, stop: threading.Event) -> bytes:
        while not (opened.wait(0.01) or stop.is_set()):
            pass
        return read(copy, offset, size, stop)

    monkeypatch.setattr(LmdbCopy, "read", wait)
    return opened


async def begin(node: RunningNode, disk: SmallDisk) -> asyncio.Task:
    task = asyncio.create_task(node.control.defragment())
    await eventually((disk.path / "compact.draft").exists)
    return task


async def test_what_is_written_during_the_copy_is_kept(
    single: GroupCluster, disk: SmallDisk, gate: threading.Event
) -> None:
    node, free = await single.leader(), disk.free_bytes()
    expected = await node.control.defragment(dry_run=True)
    task = await begin(node, disk)
    await single.put(b"k0", VALUE[::2])
    await node.control.snapshot()  # flushes, and would truncate the log
    assert [work.kind for work in node.group.replica.long_work.progress()] == ["defrag"]
    gate.set()
    done = await task
    assert not node.group.replica.long_work.progress()
    assert done.bytes_after == pytest.approx(expected.bytes_after + len(VALUE[::2]), abs=64 << 10)
    assert min(done.bytes_before - done.bytes_after, disk.free_bytes() - free) > 3 * MIB
    await node.control.snapshot()
    await single.stop()
    await single.start()
    assert [await single.get(key) for key in (b"k0", b"k1", b"k2")] == [VALUE[::2], VALUE, None]


async def test_the_last_round_waits_while_much_has_piled_up_behind_a_flush(
    single: GroupCluster, disk: SmallDisk, gate: threading.Event
) -> None:
    node = await single.leader()
    task = await begin(node, disk)
    async with node.group.flushing.held():
        await single.put(b"k0", VALUE * 3 + b"!" * (MIB // 16))  # more than the last round may keep waiting
        gate.set()
        await eventually(lambda: node.group.replica.long_work.progress()[0].step == "catching up")
    await task
    assert (await single.get(b"k0")).endswith(b"!")


@pytest.mark.parametrize("unbuffered_bytes", [16 << 10, 32 * MIB], ids=["write buffer", "no write buffer"])
async def test_it_finishes_although_far_more_is_written_than_fits_into_memory(
    tmp_path: Path, gate: threading.Event, monkeypatch: pytest.MonkeyPatch, unbuffered_bytes: int
) -> None:
    changes = {"memtable_bytes": 64 << 10, "unbuffered_bytes": unbuffered_bytes, "flush_chunk_keys": 16}
    changes |= {"log_retain": 0, "snapshot_entries": 1}
    async with cluster(tmp_path, 1, **changes) as single:
        await single.start()
        node, rng, model = await single.leader(), random.Random(1), {}
        replica, state_dir = node.group.replica, tmp_path / "n1" / "state"

        async def write(entries: int) -> None:
            for _ in range(entries):
                puts = {b"k%03d" % rng.randrange(1000): rng.randbytes(500) for _ in range(20)}
                start = rng.randrange(990)
                deleted = [b"k%03d" % number for number in range(start, start + rng.choice([1] + [0] * 20) * 9)]

                def change(view, puts=puts, deleted=deleted) -> None:
                    for key, value in puts.items():
                        view.put(key, value)
                    if deleted:
                        view.delete_range(deleted[0], deleted[-1] + b"\0")

                await node.store.execute(change)
                model.update(puts)
                for key in deleted:
                    model.pop(key, None)

        async def write_and_go_on(defragmentation: _Defragmentation, **options) -> bool:
            await write(3)
            await eventually(lambda: not node.group.flushing.busy)
            return await replace(defragmentation, **options)

        replace = _Defragmentation._replace
        monkeypatch.setattr(_Defragmentation, "_replace", write_and_go_on)
        await single.put(b"large", VALUE * 16)
        await write(20)
        await node.group.flushing.flush()
        await node.store.execute(lambda view: view.delete(b"large"))
        task = asyncio.create_task(node.control.defragment())
        await eventually((state_dir / "compact.draft" / "data.mdb").exists)
        await write(100)  # 15 times `memtable_bytes`
        gate.set()
        done = await task
        assert done.bytes_after < done.bytes_before - 4 * MIB
        assert bool(replica.view.buffer.key_count) is (unbuffered_bytes < MIB)
        assert await node.store.execute(lambda view: dict(view.scan(b"k", b"l"))) == model

        # What a crash would leave: the file with its own mark, and the log after that.
        async with node.group.flushing.held():
            (tmp_path / "crashed").mkdir()
            shutil.copy(state_dir / "data.mdb", tmp_path / "crashed")
            with closing(LmdbEngine(tmp_path / "crashed")) as engine:
                assert engine.applied() == replica.engine.applied()
                rest = Layer()
                if engine.applied().index < replica.machine.index:
                    merge_entries(rest, replica.log.entries(engine.applied().index + 1, replica.machine.index + 1, MIB))
                pairs = merged([rest], engine.scan(b"k", b"l"), b"k", b"l", lambda _: None, reverse=False)
                assert dict(pairs) == model
        kept_index = replica.log.first_index()
        await write(3)  # the log may be empty already
        await node.control.snapshot()
        await eventually(lambda: replica.log.first_index() > kept_index + 1)


async def test_it_says_when_it_cannot_keep_up(
    single: GroupCluster, disk: SmallDisk, monkeypatch: pytest.MonkeyPatch
) -> None:
    node, run_round = await single.leader(), _Defragmentation._round

    async def slow_round(defragmentation: _Defragmentation) -> None:
        await run_round(defragmentation)
        await single.put(b"k0", VALUE + VALUE[::2])
        await node.group.flushing.flush()

    monkeypatch.setattr(_Defragmentation, "_round", slow_round)
    with pytest.raises(KvError, match="clients write faster than the copy of the data can follow: it is 1 MiB behind"):
        await node.control.defragment()
    assert not (disk.path / "compact.draft").exists()


async def test_the_last_round_does_not_make_writers_wait(single: GroupCluster, monkeypatch: pytest.MonkeyPatch) -> None:
    node, run_round = await single.leader(), _Defragmentation._round

    async def slow_round(defragmentation: _Defragmentation) -> None:
        await run_round(defragmentation)
        if defragmentation._holds_flushes:
            await single.put(b"new", VALUE * 3 + bytes(1000))

    monkeypatch.setattr(_Defragmentation, "_round", slow_round)
    with pytest.raises(KvError, match="too many changes wait in memory"):
        await node.control.defragment()


async def test_a_second_request_waits_for_the_first(single: GroupCluster) -> None:
    node = await single.leader()
    results = await asyncio.gather(node.control.defragment(), node.control.defragment())
    assert sorted(done.bytes_after < done.bytes_before for done in results) == [False, True]


async def test_it_may_use_most_of_the_reserve_but_is_refused_without_space(
    single: GroupCluster, disk: SmallDisk
) -> None:
    node = await single.leader()
    disk.fill(leave_bytes=3 * MIB + MIB // 2)
    (disk.path / "more").write_bytes(bytes(MIB))
    with pytest.raises(KvError, match="no space for a copy of the data: 3 MiB are needed"):
        await node.control.defragment()
    skipped = await node.control.defragment(min_percent=95)
    assert skipped.bytes_before == skipped.bytes_after
    (disk.path / "more").unlink()
    await eventually(lambda: node.group.reserve.problem)
    await node.control.defragment()
    assert disk.free_bytes() > 7 * MIB


@pytest.mark.parametrize("cause", ["space", "damage", "shutdown", "cancellation"])
async def test_it_is_given_up_without_harm(
    single: GroupCluster, disk: SmallDisk, gate: threading.Event, cause: str
) -> None:
    task = await begin(await single.leader(), disk)
    if cause == "space":
        (disk.path / "more").write_bytes(bytes(disk.free_bytes() - MIB))
        with pytest.raises(KvError, match="the writes meanwhile need more space than there is"):
            await task
        (disk.path / "more").unlink()
    elif cause == "damage":
        (await single.leader()).group.replica.on_damage("a bad page")
        with pytest.raises(KvError, match="the state of this node is damaged"):
            await task
        assert not (disk.path / "compact.draft").exists()
        return
    elif cause == "shutdown":
        await single.stop()
        assert not (disk.path / "compact.draft").exists()
        with pytest.raises(KvError):
            await task
        await single.start()
    else:
        task.cancel()
        await asyncio.wait([task])
    assert not (disk.path / "compact.draft").exists()
    await single.put(b"k0", b"later")
    await (await single.leader()).group.flushing.flush()
    assert [await single.get(key) for key in (b"k0", b"k1")] == [b"later", VALUE]


async def test_a_rewrite_compresses_old_records_and_keeps_what_is_written_meanwhile(tmp_path, monkeypatch):
    THRESHOLDS.commit_bytes, THRESHOLDS.sampled_bytes = 50_000, 64 << 10
    made, model = GroupCluster(tmp_path, size=1, changes={"compresses": False}), {}

    async def write(puts, deleted=None):
        def change(view):
            if deleted:
                view.delete_range(*deleted)
            for key, value in puts.items():
                view.put(key, value)

        await (await made.leader()).store.execute(change)
        for key in [key for key in model if deleted and deleted[0] <= key < deleted[1]]:
            del model[key]
        model.update(puts)

    await made.start()
    for turn in range(4):
        await write({b"r%04d" % number: document(number) for number in range(turn, 4000, 4)})
        await (await made.leader()).group.flushing.flush()
    node, steps, on_thread = await made.leader(), count(), _Defragmentation._on_thread
    object.__setattr__(node.group.replica.settings, "compresses", True)

    async def write_before_step(defragmentation, step):
        if (number := next(steps)) < 40 and number % 4 == 3:
            first = number * 7919 % 4000
            await write({b"r%04d" % (3999 - first): b"new"}, (b"r%04d" % first, b"r%04d" % (first + 30)))
            await node.group.flushing.flush()
        return await on_thread(defragmentation, step)

    monkeypatch.setattr(_Defragmentation, "_on_thread", write_before_step)
    try:
        done = await node.control.defragment(min_percent=100, rewrite=True)
        assert next(steps) > 60
        assert done.bytes_after < done.bytes_before / 3
        assert dict(node.group.replica.engine.scan(b"r", b"s")) == model
    finally:
        await made.stop()


async def test_a_rewrite_notices_that_records_have_vanished(tmp_path):
    THRESHOLDS.commit_bytes = 20_000
    async with cluster(tmp_path, size=1) as made:
        await made.start()
        node = await made.leader()
        await node.store.execute(lambda view: [view.put(b"k%04d" % number, b"value") for number in range(2000)])
        await node.group.flushing.flush()
        file = node.group.replica.data_dir.state_dir / "data.mdb"
        content = file.read_bytes()
        lower = content.index(b"k1000value") // 4096 * 4096 + 12  # where the page's list of records ends
        with file.open("r+b") as opened:
            opened.seek(lower)
            opened.write((int.from_bytes(content[lower : lower + 2], "little") - 2).to_bytes(2, "little"))
        with pytest.raises(KvError, match="damaged"):
            await node.control.defragment(rewrite=True)
        await eventually(lambda: node.group.replica.damage)
        with pytest.raises(KvError, match="damaged"):
            await node.control.defragment(rewrite=True)


async def test_a_rewrite_fails_instead_of_taking_entries_from_an_archive(tmp_path, monkeypatch):
    made = GroupCluster(tmp_path, size=1)
    await made.start()
    try:
        await made.put(b"key", b"deleted value")
        await made.put(b"key", b"")
        node = await made.leader()
        replica = node.group.replica
        needed = [replica.log.first_index()]
        monkeypatch.setattr(replica.archives, "needed", lambda _: needed)
        with monkeypatch.context() as impatient:
            impatient.setattr(old_log, "_ARCHIVE_SECONDS", 0.1 - replica.settings.slow_disk_seconds)
            with pytest.raises(KvError, match="the log may still have deleted values"):
                await node.control.defragment(rewrite=True)
        assert [replica.log.first_index()] == needed
        needed.clear()
        await node.control.defragment(rewrite=True)
        assert not any(b"deleted value" in file.read_bytes() for file in replica.data_dir.log_dir.iterdir())
    finally:
        await made.stop()
