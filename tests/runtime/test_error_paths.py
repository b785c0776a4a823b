"""What follows an error of the disk: no committed write is refused, and a copy still shows one moment."""

import asyncio
import errno
import os
from contextlib import closing
from pathlib import Path

import pytest

from elastickv.errors import Fault, KvError
from elastickv.problems import Code
from elastickv.raft.types import Entry, EntryKind, Kind, Message
from elastickv.runtime.disk.growth import Growth
from tests.kit.clusters.group_cluster import cluster
from tests.kit.eventually import eventually

OLD_VALUE = b"this record will be damaged"


def flip_a_bit(log_directory, monkeypatch):
    (path,) = (path for path in log_directory.iterdir() if path.is_file() and OLD_VALUE in path.read_bytes())
    with path.open("r+b") as file:
        file.seek(path.read_bytes().index(OLD_VALUE))
        file.write(bytes([OLD_VALUE[0] ^ 1]))


def make_a_bad_sector(log_directory, monkeypatch):
    pread = os.pread

    def read(descriptor, size, offset):
        data = pread(descriptor, size, offset)
        if OLD_VALUE in data and Path(f"/proc/self/fd/{descriptor}").readlink().parent == log_directory.resolve():
            raise OSError(errno.EIO, os.strerror(errno.EIO))
        return data

    monkeypatch.setattr(os, "pread", read)


def increment(view):
    view.put(b"counter", b"%d" % (int(view.get(b"counter") or 0) + 1))


@pytest.mark.parametrize("damage", [flip_a_bit, make_a_bad_sector])
async def test_a_follower_gets_a_snapshot_for_a_record_that_the_leader_cannot_read(
    tmp_path, monkeypatch, caplog, damage
):
    async with cluster(tmp_path) as nodes:
        await nodes.start_steady()
        await nodes.converged()
        await nodes.stop("n3")
        leader = await nodes.leader()
        await nodes.put(b"old", OLD_VALUE)
        log = leader.group.replica.log
        await eventually(lambda: leader.group.replica.node.durable_index == leader.group.replica.node.last_index)
        log._drop_recent(len(log._recent))  # as after 16 MB of further writes
        damage(leader.group.replica.data_dir.log_dir, monkeypatch)
        warnings = []
        leader.group.checks.insert(0, lambda: warnings.append(leader.control.status().facts["warning_codes"]))
        await nodes.start("n3")
        follower, missed, acknowledged = nodes.running["n3"], leader.group.replica.machine.index, 0
        async with asyncio.timeout(30):
            while follower.group.replica.machine.index <= missed:
                await leader.store.execute(increment)
                acknowledged += 1
        await nodes.converged()
        assert follower.group.snapshots.installed
        assert follower.group.replica.view.get(b"old") == OLD_VALUE
        assert {node.group.replica.view.get(b"counter") for node in nodes.running.values()} == {b"%d" % acknowledged}
        await eventually(lambda: leader.group.replica.data_dir.repairs)
        assert [Code.LOG_DAMAGED] in warnings, "the status says so until the file is removed"
        assert not leader.control.status().facts["warnings"]
        assert "is damaged: a record in the" in leader.group.replica.data_dir.repairs[0][1]
        assert caplog.text.count("the log cannot be read") == 1
        assert not any(OLD_VALUE[1:] in path.read_bytes() for path in leader.group.replica.data_dir.log_dir.iterdir())


async def test_a_node_gets_a_snapshot_if_its_state_needs_a_record_that_is_damaged_at_the_start(tmp_path):
    async with cluster(tmp_path, flush_interval=3600) as nodes:
        await nodes.start_steady()
        await nodes.converged()
        group = nodes.running["n3"].group
        await group.flushing.flush()
        for key, value in ((b"old", OLD_VALUE), (b"newer", b"1"), (b"newest", b"2")):
            await nodes.put(key, value)
            await nodes.converged()
        instance = group.replica.data_dir.instance
        group.flushing._stopped = True  # as after kill -9, nothing is flushed at the end
        await nodes.stop("n3")
        flip_a_bit(tmp_path / "n3/log", None)
        await nodes.start("n3")
        node = nodes.running["n3"]
        await eventually(lambda: node.group.replica.data_dir.repairs)
        await nodes.converged()
        assert node.group.replica.view.get(b"old") == OLD_VALUE
        assert (node.control.status().problem, node.group.replica.data_dir.instance) == ("", instance)


async def test_an_entry_that_is_applied_halfway_is_not_flushed(tmp_path):
    class FailingPuts(dict):
        def update(self, *_):
            raise MemoryError

    async with cluster(tmp_path, flush_interval=3600) as nodes:
        await nodes.start_steady()
        await nodes.put(b"counter", b"0")
        await nodes.converged()
        replica = nodes.running["n3"].group.replica
        replica.view.applied.puts = FailingPuts(replica.view.applied.puts)
        await nodes.put(b"counter", b"1")
        await eventually(lambda: "MemoryError" in replica.failure)
        with pytest.raises(KvError):
            nodes.running["n3"].store.committed(lambda: None)
        replica.view.applied.puts = dict(replica.view.applied.puts)
        await nodes.stop("n3")
        await nodes.start("n3")
        await nodes.converged()
        assert nodes.running["n3"].group.replica.view.get(b"counter") == b"1"


async def test_an_error_within_a_step_of_raft_stops_the_node(tmp_path):
    async with cluster(tmp_path) as nodes:
        await nodes.start_steady()
        await nodes.converged()
        group = nodes.running["n3"].group
        node = group.replica.node
        malformed = (Entry(node.term, node.last_index + 5, b"", EntryKind.NORMAL),)
        group.deliver(
            Message(Kind.APPEND, "n3", "n1", node.term, log_term=node.term, index=node.last_index, entries=malformed)
        )
        assert "unexpected error" in group.replica.failure


@pytest.mark.parametrize("error", [KvError(Fault.INTERNAL, "planted"), MemoryError("planted")])
async def test_an_error_after_the_append_stops_the_node_and_refuses_nothing(tmp_path, error):
    class FailingTimer(asyncio.TimerHandle):
        """`Pacing` cancels its timer after it has appended an entry. Compiled methods cannot be replaced."""

        def cancel(self):
            pacing._timer = None
            raise error

    async with cluster(tmp_path, 1) as nodes:
        await nodes.start("n1")
        await nodes.put(b"counter", b"0")
        node = await nodes.leader()
        pacing = node.group._pacing
        pacing._timer = FailingTimer(0, print, (), asyncio.get_running_loop())
        writing = asyncio.create_task(node.store.execute(increment))
        await eventually(lambda: "unexpected error" in node.group.replica.failure)
        shows_text = isinstance(error, (OSError, KvError))  # the text of other exceptions may have data
        assert node.group.replica.failure.endswith("planted" if shows_text else type(error).__name__)
        await nodes.stop("n1")
        (outcome,) = await asyncio.gather(writing, return_exceptions=True)
        assert outcome is None or outcome.fault is Fault.OUTCOME_UNKNOWN


async def test_a_long_read_shows_one_moment_while_flushes_fail(tmp_path, monkeypatch):
    def refuse(batch):
        raise KvError(Fault.DISK_FULL, "no space left")

    async def fail_to_flush():
        with pytest.raises(KvError):
            await flushing.flush()

    def set_both(value):
        return node.store.execute(lambda view: [view.put(key, value) for key in (b"a", b"b")])

    async with cluster(tmp_path, 1, flush_interval=3600) as nodes:
        await nodes.start("n1")
        node = await nodes.leader()
        flushing, reserve = node.group.flushing, node.group.reserve
        # As on a follower, new changes are applied although the disk is full.
        monkeypatch.setattr(reserve, "_set_problem", lambda problem: setattr(reserve, "problem", problem))
        with monkeypatch.context() as patch:
            patch.setattr(flushing, "commit", lambda batch, **_: refuse(batch))
            await set_both(b"old")
            await fail_to_flush()
            view, _ = node.store.committed(lambda: None)
            with closing(view):
                first = view.get(b"a")
                await set_both(b"new")
                await fail_to_flush()
                assert (first, view.get(b"b")) == (b"old", b"old")
        await eventually(lambda: node.group.replica.engine.get(b"b") == b"new")


@pytest.mark.parametrize(("number", "code"), [(errno.ESTALE, Code.SPACE_UNKNOWN), (errno.EIO, Code.DISK_BROKEN)])
async def test_data_are_refused_while_the_free_space_cannot_be_measured(tmp_path, monkeypatch, number, code):
    def fail(path):
        raise OSError(number, os.strerror(number))

    def add_a_key(view):
        view.check_space()
        view.put(b"new", b"1")

    async with cluster(tmp_path, 1) as nodes:
        await nodes.start("n1")
        await nodes.put(b"counter", b"0")
        node = await nodes.leader()
        reserve = node.group.reserve
        with monkeypatch.context() as patch:
            patch.setattr(os, "statvfs", fail)
            await eventually(lambda: reserve.problem)
            assert reserve.problem.code is code
            with pytest.raises(KvError, match=os.strerror(number)) as refused:
                await node.store.execute(add_a_key)
            assert refused.value.fault is Fault.DISK_FULL
            growth = Growth(node.group.replica, reserve)
            growth.size_before = -(1 << 30)
            assert growth.lack(), "a backup that makes the state grow must end"
        await eventually(lambda: not reserve.problem)
        await node.store.execute(increment)
        assert [node.group.replica.view.get(key) for key in (b"counter", b"new")] == [b"1", None]


async def test_an_impossible_change_of_the_members_is_refused_without_an_entry(tmp_path):
    async with cluster(tmp_path, 1) as nodes:
        await nodes.start("n1")
        await nodes.put(b"counter", b"0")
        node = await nodes.leader()
        before = node.group.replica.conf_index
        for change, cause in (
            (lambda: node.control.remove_member("n1", 0), "voter"),
            (lambda: node.control.demote_voter("n1", 0), "voter"),
            (lambda: node.control.add_learner("n2", "n2:port", 0), "address n2:port is not valid"),
        ):
            with pytest.raises(KvError, match=cause) as refused:
                await change()
            assert refused.value.fault is Fault.BAD_REQUEST
        await node.store.execute(increment)
        assert node.group.replica.conf_index == before
