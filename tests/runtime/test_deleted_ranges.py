"""No log entry causes an unbounded commit, and a deleted range is gone from its entry on."""

import io
from contextlib import asynccontextmanager, closing

import pytest

from elastickv.formats import FormatRange
from elastickv.kv.replication.effects import encode
from elastickv.kv.views.layers import Layer
from elastickv.raft.types import ConfState, Entry
from elastickv.storage.backup_file import BackupReader
from elastickv.storage.engine import Applied, WriteBatch
from elastickv.storage.state.lmdb_engine import LmdbEngine
from elastickv.tools.recovery.directories import apply
from tests.kit.clusters.group_cluster import GroupCluster
from tests.kit.eventually import eventually
from tests.kit.thresholds import set_thresholds

KEYS = [b"%05d" % number for number in range(3000)]
RANGE = (KEYS[100], KEYS[-100])
LEFT = KEYS[:100] + KEYS[-100:]
STEP = 50
BUFFERED = {"memtable_bytes": 40_000, "unbuffered_bytes": 40_000, "memtable_most_bytes": 100_000}


def stored(node):
    engine = node.group.replica.engine
    return engine._records.transaction.stat(engine._environment.handle(b"data"))["entries"]


def keys_of(pairs):
    return [key for key, _ in pairs if key.isdigit()]


def pause_erasing(node):
    """Then only the commits of flushes remove records."""
    node.group._eraser._next_at = float("inf")


@asynccontextmanager
async def filled(path, size=1, formats=None, **changes):
    set_thresholds(erased_records=STEP)
    nodes = GroupCluster(path, size, changes, formats=formats or {})
    try:
        await nodes.start()
        leader = await nodes.leader()
        await leader.store.execute(lambda view: [view.put(key, bytes(100)) for key in KEYS])
        await nodes.converged()
        for node in nodes.running.values():
            await node.group.flushing.flush()
            node.group.flushing.check_space()
        yield nodes, leader
    finally:
        await nodes.stop()


def removed_by_commits(node):
    """Return a list that gets the number of records which each commit removes."""
    removed, flushing, commit = [], node.group.flushing, node.group.flushing.commit

    async def counted(batch, **options):
        before = stored(node)
        left = await commit(batch, **options)
        removed.append(before - stored(node))
        return left

    flushing.commit = counted
    return removed


@pytest.mark.parametrize("changes", [{}, BUFFERED], ids=["plain", "buffered"])
async def test_other_changes_are_flushed_while_the_records_leave_the_file(tmp_path, changes):
    async with filled(tmp_path, flush_interval=0.02, **changes) as (nodes, node):
        removed, records = removed_by_commits(node), stored(node)
        pause_erasing(node)
        await nodes.put(KEYS[500], b"in the buffer")
        await eventually(lambda: not node.store.view.unflushed)
        await node.store.execute(lambda view: view.delete_range(*RANGE))
        await nodes.put(KEYS[1000], b"again")
        await node.group.flushing.flush()
        assert stored(node) > records - 1000
        assert keys_of(node.store.view.scan(b"", b"")) == sorted([*LEFT, KEYS[1000]])
        node.group._eraser._next_at = 0
        await eventually(lambda: not node.group.replica.engine.deleted.count)
        assert stored(node) == records - len(KEYS) + len(LEFT) + 1
        assert max(removed) <= STEP
        assert [await nodes.get(key) for key in (KEYS[500], KEYS[1000])] == [None, b"again"]


async def test_the_commits_are_short_too_in_a_state_whose_format_cannot_note_ranges(tmp_path):
    async with filled(tmp_path, formats={"n1": FormatRange(1, 6)}) as (_, node):
        removed = removed_by_commits(node)
        await node.store.execute(lambda view: view.delete_range(*RANGE))
        await node.group.flushing.flush()
        assert (max(removed), sum(removed)) == (STEP, len(KEYS) - len(LEFT))
        assert not node.group.replica.engine.deleted.count


async def test_the_list_of_ranges_is_bounded(tmp_path):
    async with filled(tmp_path) as (_, node):
        set_thresholds(deleted_ranges=5)
        pause_erasing(node)
        ranges = [(KEYS[at], KEYS[at + 40]) for at in range(0, 1000, 50)] + [(KEYS[1000], KEYS[-1])]
        await node.store.execute(lambda view: [view.delete_range(*bounds) for bounds in ranges])
        await node.group.flushing.flush()
        assert 0 < node.group.replica.engine.deleted.count <= 5


@pytest.mark.parametrize("changes", [{}, BUFFERED], ids=["plain", "buffered"])
async def test_the_replay_after_a_crash_removes_no_more_than_a_step(tmp_path, changes):
    async with filled(tmp_path, flush_interval=1000, **changes) as (nodes, node):
        records, node.group.flushing._stopped = stored(node), True  # as with kill -9, nothing is flushed
        await nodes.put(KEYS[500], bytes(6000))
        await node.store.execute(lambda view: view.delete_range(*RANGE))
        await nodes.put(KEYS[1000], bytes(6000))
        await nodes.stop()
        await nodes.start()
        node = nodes.running["n1"]
        assert stored(node) >= records - STEP
        await nodes.leader()
        assert keys_of(node.store.view.scan(b"", b"")) == sorted([*LEFT, KEYS[1000]])
        await node.group.flushing.flush()
        await eventually(lambda: not node.group.replica.engine.deleted.count)
        assert keys_of(node.group.replica.engine.scan(b"", b"")) == sorted([*LEFT, KEYS[1000]])


@pytest.mark.parametrize("is_sorted", [False, True])
async def test_backups_digests_and_snapshots_lack_the_records_that_are_still_in_the_file(tmp_path, is_sorted):
    set_thresholds(cold_state_percent=0 if is_sorted else 101)
    async with filled(tmp_path, 3, log_retain=0, snapshot_entries=1) as (nodes, leader):
        absent, erased = (name for name, node in nodes.running.items() if node is not leader)
        await nodes.stop(absent)
        pause_erasing(leader)
        await leader.store.execute(lambda view: view.delete_range(*RANGE))
        await leader.control.snapshot()
        backup = b"".join([part async for part in leader.control.backup()])
        assert keys_of(pair for block in BackupReader(io.BytesIO(backup), "backup").blocks() for pair in block) == LEFT

        await nodes.running[erased].group.flushing.flush()
        await eventually(lambda: not nodes.running[erased].group.replica.engine.deleted.count)
        await nodes.start(absent)
        pause_erasing(nodes.running[absent])
        await nodes.converged()
        assert nodes.running[absent].group.snapshots.installed == 1
        assert [node.group.replica.engine.deleted.count for node in (leader, nodes.running[absent])] == [1, 1]
        await nodes.put(b"last", b"entry")
        await nodes.converged()
        index = leader.group.replica.machine.index
        assert len({(await node.control.digest(index)).value for node in nodes.running.values()}) == 1


async def test_defrag_gives_back_the_space_of_a_range_that_was_just_deleted(tmp_path):
    async with filled(tmp_path) as (_, node):
        set_thresholds(least_reclaimed_bytes=0)
        await node.store.execute(lambda view: view.delete_range(*RANGE))
        done = await node.control.defragment()
        assert done.bytes_after < done.bytes_before / 4


@pytest.mark.parametrize("version", [6, 7])
def test_the_log_of_an_archive_is_applied_in_short_commits(tmp_path, version):
    set_thresholds(erased_records=STEP)
    mark, changes = Applied(1, 1, ConfState(format_version=version)), Layer()
    changes.merge_parts({KEYS[1000]: b"again"}, [RANGE])
    with closing(LmdbEngine(tmp_path)) as engine:
        engine.write(WriteBatch(mark, dict.fromkeys(KEYS, b"")))
        engine.refresh()
        first_commit = engine._records.transaction.id()
        apply(engine, mark, [Entry(index=2, term=1, data=encode(changes, 0, ()))])
        engine.refresh()
        assert keys_of(engine.scan(b"", b"")) == sorted([*LEFT, KEYS[1000]])
        commits = engine._records.transaction.id() - first_commit
        assert (engine.deleted.count, commits) == (2, 2) if version == 7 else commits > 2800 // STEP
