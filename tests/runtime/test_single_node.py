"""A group with one node on a real disk: acknowledged writes survive, failed requests change nothing."""

import asyncio
import threading
from collections.abc import Callable, Iterator
from pathlib import Path
from unittest.mock import Mock

import pytest

from elastickv.errors import Fault, KvError
from elastickv.kv.views.layers import Puts
from elastickv.kv.views.view import View
from elastickv.problems import Code, Problem
from elastickv.raft.types import Entry, Kind, Message, SnapshotMeta
from elastickv.runtime.control import GroupControl
from elastickv.runtime.disk import flushing
from elastickv.runtime.disk.buffering import sorted_pieces
from elastickv.storage.engine import Applied, WriteBatch
from elastickv.storage.state.environment import LmdbEnvironment
from elastickv.storage.state.lmdb_engine import LmdbEngine
from elastickv.transport.base import LOST_LOG, Refusal
from tests.kit.clusters.single_group import single_group as node
from tests.kit.eventually import eventually
from tests.kit.fakes.snapshots import received


def put(key: bytes, value: bytes) -> Callable[[View], None]:
    return lambda view: view.put(key, value)


def get(key: bytes) -> Callable[[View], bytes | None]:
    return lambda view: view.get(key)


async def test_a_write_is_read_back_and_survives_a_restart(tmp_path: Path) -> None:
    async with node(tmp_path) as (_, store):
        await store.execute(put(b"k", b"v"))
        assert await store.execute(get(b"k")) == b"v"
    async with node(tmp_path) as (group, store):
        assert await store.execute(get(b"k")) == b"v"
        assert group.replica.node.term > 1


async def test_writes_survive_without_any_flush(tmp_path: Path) -> None:
    """The tail of the log is replayed when the state on disk is older."""
    async with node(tmp_path, flush_interval=1000.0) as (group, store):
        for number in range(50):
            await store.execute(put(b"k%d" % number, b"v"))
        assert group.flushing.flushed_index < group.replica.machine.index
        # As after kill -9: nothing is flushed at the end.
        group.reserve.problem = Problem(Code.DISK_FULL, "skip the last flush")
    async with node(tmp_path) as (group, store):
        assert [await store.execute(get(b"k%d" % number)) for number in range(50)] == [b"v"] * 50


async def test_a_flush_sorts_in_steps_between_which_all_keys_can_be_read(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    pairs = {b"k%03d" % (number * 37 % 100): b"%d" % number for number in range(100)}
    turn, steps = 0, []

    def noting(puts: Puts, size: int) -> Iterator[list[bytes]]:
        for piece in sorted_pieces(puts, size):
            steps.append((threading.current_thread(), turn))
            yield piece

    async with node(tmp_path, flush_interval=1000.0, flush_chunk_keys=10) as (group, store):
        monkeypatch.setattr(flushing, "sorted_pieces", noting)
        await store.execute(lambda view: [view.put(*pair) for pair in pairs.items()])
        view, flush = group.replica.view, asyncio.create_task(group.flushing.flush())
        while not flush.done():
            assert dict(view.scan(b"k", b"l")) == pairs
            turn += 1
            await asyncio.sleep(0)
        await flush
        assert dict(group.replica.engine.scan(b"k", b"l")) == pairs
        assert len(set(steps)) == len(steps) >= 10
        assert {thread for thread, _ in steps} == {threading.current_thread()}


async def test_a_request_that_raises_changes_nothing(tmp_path: Path) -> None:
    def half(view: View) -> None:
        view.put(b"a", b"1")
        view.delete_range(b"b", b"c")
        raise KvError(Fault.BAD_REQUEST, "no")

    async with node(tmp_path) as (_, store):
        await store.execute(put(b"b", b"kept"))
        with pytest.raises(KvError, match="no"):
            await store.execute(half)
        assert await store.execute(get(b"a")) is None
        assert await store.execute(get(b"b")) == b"kept"


async def test_concurrent_writes_share_log_entries(tmp_path: Path) -> None:
    async with node(tmp_path) as (group, store):
        before = group.replica.node.last_index
        await asyncio.gather(*(store.execute(put(b"k%d" % number, b"v")) for number in range(500)))
        assert group.replica.node.last_index - before < 20


async def test_the_log_is_truncated_after_a_flush_and_a_restart_still_works(tmp_path: Path) -> None:
    async with node(tmp_path, snapshot_entries=10, log_retain=5, flush_interval=0.01) as (group, store):
        for number in range(100):
            await store.execute(put(b"k%d" % number, b"v"))
        await group.flushing.flush()
        await eventually(lambda: group.replica.log.first_index() > 50)
    async with node(tmp_path) as (_, store):
        assert [await store.execute(get(b"k%d" % number)) for number in range(100)] == [b"v"] * 100


async def test_stopping_works_when_the_log_is_due_to_be_truncated(tmp_path: Path) -> None:
    """The last flush happens after the log writer has stopped, so it must not truncate the log any more."""
    async with asyncio.timeout(10):
        async with node(tmp_path, snapshot_entries=1, log_retain=0, flush_interval=1000.0) as (group, store):
            for number in range(20):
                await store.execute(put(b"k%d" % number, b"v"))
            assert group.replica.log.first_index() == 1
    async with node(tmp_path) as (_, store):
        assert await store.execute(get(b"k19")) == b"v"


async def test_a_snapshot_truncates_the_log(tmp_path: Path) -> None:
    async with node(tmp_path) as (group, store):
        await store.execute(put(b"k", b"v"))
        index = await GroupControl(group, lambda: None).snapshot()
        assert index == group.replica.machine.index
        await eventually(lambda: group.replica.log.first_index() == index + 1)
        assert group.snapshots.meta is not None
        assert group.snapshots.meta.index == index


async def test_timestamps_grow_across_restarts(tmp_path: Path) -> None:
    async with node(tmp_path) as (_, store):
        first = [await store.execute(lambda view: view.timestamp()) for _ in range(3)]
    async with node(tmp_path) as (group, store):
        group.replica.clock.wall_ms = lambda: 1  # the clock was set back by decades
        later = [await store.execute(lambda view: view.timestamp()) for _ in range(3)]
    assert sorted({*first, *later}) == first + later


async def test_the_instance_of_the_only_member_is_recorded(tmp_path: Path) -> None:
    async with node(tmp_path) as (group, _):
        member = group.replica.peers.members["n1"]
        assert member.instance == group.replica.data_dir.instance


async def test_a_node_with_data_ignores_the_bootstrap_flags(tmp_path: Path) -> None:
    async with node(tmp_path) as (group, _):
        cluster = group.replica.data_dir.cluster_id
    async with node(tmp_path) as (group, _):
        assert group.replica.data_dir.cluster_id == cluster


async def test_the_engine_is_not_used_while_a_snapshot_replaces_it(tmp_path: Path) -> None:
    async with node(tmp_path) as (group, store):
        await store.execute(put(b"k", b"v"))
        await group.flushing.flush()
        group.replica.pause()
        group.replica.engine.close()
        group.flushing.tick(group.replica.clock.monotonic() + 10.0)
        group.replica.engine = group.replica.open_engine()
        group.replica.view.use_flushed(group.replica.engine)
        group.replica.resume()
        assert await store.execute(get(b"k")) == b"v"


async def test_a_node_that_cannot_write_its_state_stops_even_while_a_snapshot_waits(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    async with asyncio.timeout(60), node(tmp_path) as (group, store):
        broken = asyncio.Event()
        group.replica.on_fatal = lambda reason: broken.set()

        def fail(*_: object) -> None:
            raise OSError("input/output error")

        monkeypatch.setattr(LmdbEnvironment, "transact", fail)
        await store.execute(put(b"k", b"v"))
        snapshot = asyncio.create_task(group.snapshots.save())
        await broken.wait()
        await group.stop()
        with pytest.raises(KvError) as raised:
            await snapshot
        assert raised.value.fault is Fault.SHUTTING_DOWN


async def test_a_snapshot_that_cannot_be_installed_stops_the_node(tmp_path: Path) -> None:
    """The installation is a background task. If its error were ignored, the node would do nothing any more."""
    async with node(tmp_path) as (group, store):
        await store.execute(put(b"k", b"v"))
        broken = asyncio.Event()
        group.replica.on_fatal = lambda reason: broken.set()
        group.replica.node.abstaining = True  # so it becomes a follower
        snapshot = SnapshotMeta(1000, group.replica.node.term, group.replica.conf_state)
        group.deliver(
            Message(Kind.SNAPSHOT, "n1", "n2", group.replica.node.term, snapshot=snapshot)
        )  # without its files
        async with asyncio.timeout(60):
            await broken.wait()


@pytest.mark.parametrize(("beyond", "other_term", "lost"), [(0, 0, False), (1, 0, True), (0, 1, True)])
async def test_a_node_believes_that_it_has_lost_entries_only_if_its_log_shows_it(
    tmp_path: Path, beyond: int, other_term: int, lost: bool
) -> None:
    async with node(tmp_path) as (group, _):
        replica, refusal = group.replica, Refusal(LOST_LOG, "entries are gone")
        group.peer_refused_us("n2", refusal)
        assert not replica.data_dir.lost
        term, last = replica.node.term + 2, replica.node.last_index
        uncommitted = (Entry(term - 1, last + 1),)
        group.deliver(Message(Kind.APPEND, "n1", "n2", term, replica.node.term, last, uncommitted))
        group.deliver(Message(Kind.HEARTBEAT, "n1", "n2", term, term - 1 + other_term, last + 1 + beyond))
        group.peer_refused_us("n2", refusal)
        assert (replica.data_dir.lost, replica.node.abstaining) == ("entries are gone" * lost, lost)


async def test_a_node_that_cannot_record_its_loss_of_data_does_not_vote(tmp_path: Path) -> None:
    async with node(tmp_path) as (group, _):

        def refuse(what: str) -> None:
            raise KvError(Fault.DISK_FULL)

        group.replica.data_dir.set_lost = refuse
        group.deliver(Message(Kind.HEARTBEAT, "n1", "n2", group.replica.node.term + 1, index=1000))
        with pytest.raises(KvError):
            group.peer_refused_us("n2", Refusal(LOST_LOG, "entries are gone"))
        assert group.replica.node.abstaining


async def test_the_event_loop_runs_while_a_snapshot_waits_for_a_reader_of_the_state(tmp_path: Path) -> None:
    """The engine cannot be closed while a backup waits for the disk."""
    engine = LmdbEngine(tmp_path / "other")
    async with node(tmp_path / "n1") as (group, _):
        engine.write(WriteBatch(Applied(1000, group.replica.node.term, group.replica.conf_state), {b"k": b"v"}))
        snapshot = received(engine, tmp_path / "snapshot")
        engine.close()
        environment = group.replica.engine._environment
        environment.in_use.acquire()
        environment.close = closing = Mock(wraps=environment.close)
        group.deliver_snapshot(
            Message(Kind.SNAPSHOT, "n1", "n2", group.replica.node.term + 1, snapshot=snapshot.meta), snapshot.directory
        )
        await eventually(lambda: closing.called)
        environment.in_use.release()
        await eventually(lambda: not group.replica.paused and group.replica.view.get(b"k") == b"v")
