"""A snapshot reads the state once, resumes, spreads no damage, and does not let the leader's file grow."""

import asyncio
import errno
import io
import threading
from collections.abc import AsyncIterator, Iterator
from pathlib import Path
from random import Random

import pytest

from elastickv.errors import Fault, KvError
from elastickv.formats import SUPPORTED, FormatRange
from elastickv.runtime.disk.growth import Growth
from elastickv.runtime.repair.outgoing_snapshot import OutgoingSnapshot
from elastickv.storage.backup_file import BackupReader
from elastickv.storage.io.bulk import BulkReader
from elastickv.storage.snapshot_file import RecordCheck
from elastickv.storage.state.fixed_state import LmdbFixedState
from elastickv.transport import snapshot_receiver, snapshot_stream
from elastickv.transport.snapshot_files import IncomingFiles
from tests.kit.clusters.damage import StateFile
from tests.kit.clusters.group_cluster import GroupCluster, RunningNode
from tests.kit.eventually import eventually
from tests.kit.thresholds import thresholds

MIB = 1 << 20
VALUES = {b"k%02d" % number: Random(number).randbytes(MIB // 2) for number in range(24)}


class Meter:
    """Counts what the leader reads and the receiver writes, and holds the receiver at a number of chunks."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.leader_bytes = self.chunks = self.checks = 0
        self.most_chunks = 1000
        self.is_holding = False
        self.may_check = threading.Event()
        self.may_check.set()
        request, write, check = BulkReader._request, IncomingFiles.write, RecordCheck.finish

        def counted_request(reader: BulkReader, offset: int, size: int) -> bytes:
            self.leader_bytes += size if "/n1/" in reader._file.name else 0
            return request(reader, offset, size)

        def held_write(files: IncomingFiles, packet: bytes) -> int:
            while self.chunks >= self.most_chunks and not files.stop.wait(0.01):
                self.is_holding = True
            self.chunks += 1
            return write(files, packet)

        def held_check(records: RecordCheck, stop: threading.Event, work) -> str:
            self.checks += 1
            while not (self.may_check.wait(0.01) or stop.is_set()):
                work.advance(1)
            return check(records, stop, work)

        monkeypatch.setattr(BulkReader, "_request", counted_request)
        monkeypatch.setattr(IncomingFiles, "write", held_write)
        monkeypatch.setattr(RecordCheck, "finish", held_check)
        monkeypatch.setattr(snapshot_receiver, "_POLL_SECONDS", 0.02)


@pytest.fixture
def meter(monkeypatch: pytest.MonkeyPatch) -> Iterator[Meter]:
    with thresholds(snapshot_sync_bytes=MIB):
        yield Meter(monkeypatch)


@pytest.fixture
async def three(tmp_path: Path, meter: Meter) -> AsyncIterator[GroupCluster]:
    cluster = GroupCluster(tmp_path, changes={"flush_interval": 0.05})
    yield cluster
    meter.most_chunks = 1000
    await cluster.stop()


async def n3_needs_a_snapshot(cluster: GroupCluster) -> RunningNode:
    await cluster.start_steady()
    await cluster.converged()
    await cluster.stop("n3")
    for key, value in VALUES.items():
        await cluster.put(key, value)
    leader = cluster.running["n1"]
    index = await leader.control.snapshot()
    await eventually(lambda: leader.control.status().first_log_index > index)
    return leader


async def assert_n3_has_everything(cluster: GroupCluster) -> None:
    await cluster.put(b"afterwards", b"1")
    await cluster.converged()
    assert {key: cluster.running["n3"].group.replica.view.get(key) for key in VALUES} == VALUES
    assert not any((cluster.root / "n3" / "incoming").iterdir())
    await eventually(lambda: not any(node.group.replica.long_work.progress() for node in cluster.running.values()))


def steps(node: RunningNode) -> list[tuple[str, str, str]]:
    return [(work.kind, work.member, work.step) for work in node.group.replica.long_work.progress()]


def break_connection(receiver: RunningNode) -> None:
    receiver.group.transport._running.receiver._receiving.task.cancel()


@pytest.mark.parametrize(("newest_format", "passes"), [(SUPPORTED.newest, 1), (5, 3)])
async def test_the_passes_over_the_state(three: GroupCluster, meter: Meter, newest_format: int, passes: int) -> None:
    three.formats = dict.fromkeys(three.members, FormatRange(1, newest_format))
    leader = await n3_needs_a_snapshot(three)
    await three.start("n3")
    await assert_n3_has_everything(three)
    assert round(meter.leader_bytes / leader.group.replica.engine.used_bytes(), 1) == pytest.approx(passes, abs=0.11)
    assert meter.checks == (passes == 1)


@pytest.mark.parametrize("interruption", ["reset", "restart"])
async def test_a_transfer_resumes(three: GroupCluster, meter: Meter, interruption: str) -> None:
    leader = await n3_needs_a_snapshot(three)
    meter.most_chunks = 8
    await three.start("n3")
    await eventually(lambda: meter.is_holding)
    assert steps(leader) == [("sending_snapshot", "n3", "sending")]
    assert steps(three.running["n3"]) == [("receiving_snapshot", "n1", "receiving")]
    if interruption == "reset":
        break_connection(three.running["n3"])
        await eventually(lambda: meter.chunks > 8)
    else:
        await three.stop("n3")
        dialer, calls = leader.group.transport._dialer, []
        call = dialer.call
        dialer.call = lambda *arguments: calls.append(arguments[-1]) or call(*arguments)
        await eventually(lambda: calls.count(snapshot_stream.SNAPSHOT) > 5)  # more than `snapshot_attempts`
        await three.start("n3")
    meter.most_chunks = 1000
    await assert_n3_has_everything(three)
    assert meter.chunks <= 13 + 1 + 1  # the state, the manifest, and what was not synced


async def test_a_member_that_has_got_space_counts_as_catching_up(
    three: GroupCluster, meter: Meter, monkeypatch: pytest.MonkeyPatch
) -> None:
    def without_space(files: IncomingFiles) -> None:
        raise OSError(errno.ENOSPC, "no space")

    leader = await n3_needs_a_snapshot(three)
    meter.most_chunks = 4
    with monkeypatch.context() as full_disk:
        full_disk.setattr(IncomingFiles, "open", without_space)
        await three.start("n3")
        await eventually(lambda: "no space" in leader.group.stragglers.reasons.get("n3", ""))
    await eventually(lambda: meter.is_holding)
    await eventually(lambda: not leader.group.stragglers.reasons, timeout=5)


async def test_transfers_that_break_count_as_an_obstacle_until_one_gets_further(
    three: GroupCluster, meter: Meter, monkeypatch: pytest.MonkeyPatch
) -> None:
    leader = await n3_needs_a_snapshot(three)
    snapshots, read, permitted = leader.group.snapshots, OutgoingSnapshot.read, threading.Semaphore(0)
    failures = [KvError(Fault.INTERNAL, "a bad sector")] * 2

    def faulty_read(snapshot: OutgoingSnapshot, name: str, offset: int, size: int, stop: threading.Event) -> bytes:
        if failures and offset == 4 * MIB:
            raise failures.pop()
        if not failures and offset in (2 * MIB, 8 * MIB):
            permitted.acquire(timeout=30)
        return read(snapshot, name, offset, size, stop)

    monkeypatch.setattr(OutgoingSnapshot, "read", faulty_read)
    await three.start("n3")
    await eventually(lambda: "a bad sector; another transfer is running" in snapshots.obstacle("n3"))
    permitted.release()
    await eventually(lambda: not snapshots.obstacle("n3"), timeout=5)
    permitted.release()
    await assert_n3_has_everything(three)


async def test_a_dead_receiver_does_not_keep_the_log_beyond_the_limit(
    three: GroupCluster, meter: Meter, monkeypatch: pytest.MonkeyPatch
) -> None:
    three.changes["log_retain_bytes"] = MIB
    leader = await n3_needs_a_snapshot(three)
    meter.most_chunks = 2
    await three.start("n3")
    await eventually(lambda: meter.is_holding)
    await three.stop("n3")
    monkeypatch.setattr("elastickv.runtime.repair.snapshots._KEEP_SECONDS", 0.1)
    await asyncio.sleep(0.5)
    assert steps(leader) == [("sending_snapshot", "n3", "sending")]
    for _ in range(3):
        await three.put(b"busy", bytes(MIB // 2))
    await eventually(lambda: leader.group.replica.log.kept_after is None)


async def test_the_check_goes_on_when_the_connection_breaks(three: GroupCluster, meter: Meter) -> None:
    leader = await n3_needs_a_snapshot(three)
    meter.may_check.clear()
    await three.start("n3")
    await eventually(lambda: steps(leader) == [("sending_snapshot", "n3", "checking")])
    receiver = three.running["n3"].group.transport._running.receiver
    for _ in range(2):
        first = receiver._receiving
        break_connection(three.running["n3"])
        await eventually(lambda first=first: receiver._receiving not in (None, first))
    meter.may_check.set()
    await assert_n3_has_everything(three)
    assert (meter.checks, meter.chunks) == (1, 14)


async def test_a_damaged_leader_learns_it_from_the_receiver(three: GroupCluster, caplog) -> None:
    leader = await n3_needs_a_snapshot(three)
    file = StateFile(three.root / "n1" / "state")
    for offset in file.find(VALUES[b"k07"][1000:1100]):
        file.flip(offset, 1)
    await three.start("n3")
    await eventually(lambda: leader.group.replica.data_dir.repairs, timeout=60)
    await assert_n3_has_everything(three)
    assert "the snapshot from n1 is damaged, and is not used" in caplog.text
    assert not three.running["n3"].group.replica.data_dir.repairs


async def test_a_faulty_receiver_does_not_make_the_leader_count_as_damaged(three: GroupCluster, meter: Meter) -> None:
    leader = await n3_needs_a_snapshot(three)
    meter.may_check.clear()
    await three.start("n3")
    await eventually(lambda: meter.checks)
    (partial,) = (three.root / "n3" / "incoming").iterdir()
    file = StateFile(partial)
    file.flip(file.find(VALUES[b"k07"][1000:1100])[0], 1)
    meter.may_check.set()
    await assert_n3_has_everything(three)
    assert meter.checks == 2
    assert leader.store.serving
    assert not leader.group.replica.data_dir.repairs


async def test_a_slow_receiver_does_not_let_the_file_of_the_leader_grow(three: GroupCluster, meter: Meter) -> None:
    leader = await n3_needs_a_snapshot(three)
    meter.most_chunks = 2
    await three.start("n3")
    await eventually(lambda: meter.chunks == 2)
    engine = leader.group.replica.engine
    size_before = engine.size_bytes()
    for number in range(100):
        await three.put(b"busy", bytes([number]) * (MIB // 8))
        await leader.group.flushing.flush()
        if leader.group.snapshots._sending["n3"].setting_aside:
            await leader.group.snapshots._sending["n3"].setting_aside
    assert engine.size_bytes() < 1.2 * size_before
    meter.most_chunks = 1000
    await assert_n3_has_everything(three)
    assert meter.chunks == 14


async def test_a_stalled_backup_does_not_let_the_file_grow(
    three: GroupCluster, monkeypatch: pytest.MonkeyPatch
) -> None:
    leader = await n3_needs_a_snapshot(three)
    engine, digest = leader.group.replica.engine, await leader.control.digest(timeout=60)
    size_before, parts = engine.size_bytes(), leader.control.backup()
    growth = Growth(leader.group.replica, leader.group.reserve)
    closed, close = [], LmdbFixedState.close
    monkeypatch.setattr(LmdbFixedState, "close", lambda snapshot: closed.append(close(snapshot)))
    content = await anext(parts)
    assert steps(leader)[-1] == ("backup", "", "sending")
    for number in range(100):
        await three.put(b"busy", bytes([number]) * (MIB // 8))
        await leader.group.flushing.flush()
        if growth.is_large:
            await eventually(lambda: closed)  # the test writes faster than the node sorts
    content += b"".join([part async for part in parts])
    reader = BackupReader(io.BytesIO(content), "the backup")
    assert VALUES.items() <= dict(reader.pairs()).items()
    assert reader.end.digest == digest.value
    assert engine.size_bytes() < 1.2 * size_before


async def test_a_partial_snapshot_is_deleted_when_the_log_is_enough(three: GroupCluster) -> None:
    await three.start_steady()
    await three.stop("n3")
    partial = three.root / "n3" / "incoming" / "partial-1"
    partial.mkdir()
    await three.put(b"k", b"v")
    await three.start("n3")
    await eventually(lambda: not partial.exists())
