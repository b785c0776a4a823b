"""The writer thread of the log: order, batches, a full disk and its end."""

from __future__ import annotations

import asyncio
import threading
from collections.abc import AsyncIterator, Callable
from pathlib import Path

import pytest
import pytest_asyncio

from elastickv.errors import Fault, KvError
from elastickv.raft.types import Entry, HardState, SnapshotMeta
from elastickv.storage.log import writer as log_writer
from elastickv.storage.log.disk_log import DiskLog
from elastickv.storage.log.segment import Record
from elastickv.storage.log.writer import LogWriter
from elastickv.thresholds import THRESHOLDS
from tests.kit.event_loop import until_idle
from tests.kit.eventually import eventually
from tests.kit.small_disk import SmallDisk


class Bench:
    """A writer with its log, and everything that it has reported."""

    def __init__(self, directory: Path) -> None:
        self.log = DiskLog(directory)
        self.persisted: list[int] = []
        self.errors: list[Exception] = []
        self.recovered = 0
        self.attempts = self.commits = 0
        self._count_commits()
        self.writer = LogWriter(
            self.log,
            asyncio.get_running_loop(),
            on_persisted=self.persisted.append,
            on_error=self.errors.append,
            on_recovered=self._on_recovered,
        )

    def _count_commits(self) -> None:
        persist = self.log.persist

        def counting(*arguments, **options) -> None:
            self.attempts += 1
            persist(*arguments, **options)
            self.commits += 1

        self.log.persist = counting

    def _on_recovered(self) -> None:
        self.recovered += 1

    async def until(self, condition: Callable[[], object]) -> None:
        await eventually(condition, timeout=30, pause=0.001)

    def hold(self) -> threading.Event:
        """Make commits wait until the returned event is set."""
        event = threading.Event()
        write = self.log._write

        def waiting(record: Record) -> None:
            event.wait(10)
            write(record)

        self.log._write = waiting
        return event

    def close(self) -> None:
        self.writer.stop()
        self.log.close()


@pytest_asyncio.fixture
async def bench(tmp_path: Path) -> AsyncIterator[Bench]:
    bench = Bench(tmp_path / "log")
    yield bench
    bench.close()


def entry(index: int, term: int = 1, size: int = 10) -> Entry:
    return Entry(term, index, b"x" * size)


def read(log: DiskLog) -> list[Entry]:
    return log.entries(log.first_index(), log.last_index() + 1, 1 << 60)


async def test_reported_writes_are_durable(bench: Bench) -> None:
    bench.writer.append(1, HardState(1, "n1", 0), [entry(1)])
    await bench.until(lambda: bench.persisted == [1])
    assert bench.log.initial_state()[0] == HardState(1, "n1", 0)
    assert read(bench.log) == [entry(1)]


async def test_appends_during_a_sync_are_written_by_the_next_one(bench: Bench) -> None:
    event = bench.hold()
    for number in range(1, 101):
        bench.writer.append(number, HardState(1, "n1", number - 1), [entry(number)])
    event.set()
    await bench.until(lambda: bench.persisted[-1:] == [100])
    assert bench.commits <= 3
    assert len(bench.persisted) == bench.commits == bench.writer.durations.count
    assert read(bench.log) == [entry(index) for index in range(1, 101)]
    assert bench.log.initial_state()[0].commit == 99


async def test_entries_may_be_replaced_before_they_were_written(bench: Bench) -> None:
    event = bench.hold()
    bench.writer.append(1, HardState(1), [entry(1)])  # this may be written separately
    bench.writer.append(2, None, [entry(2), entry(3), entry(4)])
    bench.writer.append(3, HardState(2), [entry(3, 2)])
    bench.writer.append(4, HardState(3), [entry(2, 3), entry(3, 3)])
    event.set()
    await bench.until(lambda: bench.persisted[-1:] == [4])
    assert read(bench.log) == [entry(1), entry(2, 3), entry(3, 3)]
    assert bench.log.initial_state()[0] == HardState(3)


async def test_a_snapshot_is_written_in_order(bench: Bench) -> None:
    event = bench.hold()
    bench.writer.append(1, HardState(1), [entry(1), entry(2)])
    bench.writer.append(2, HardState(2), [entry(11, 2)], SnapshotMeta(10, 2))
    bench.writer.append(3, None, [entry(12, 2)])
    bench.writer.append(4, None, (), snapshot=SnapshotMeta(20, 3))
    bench.writer.append(5, HardState(4), [entry(21, 4)])
    event.set()
    await bench.until(lambda: bench.persisted[-1:] == [5])
    assert (bench.log.first_index(), bench.log.term(20)) == (21, 3)
    assert read(bench.log) == [entry(21, 4)]


async def test_a_compaction_is_completed_without_further_appends(bench: Bench) -> None:
    bench.writer.append(1, None, [entry(index) for index in range(1, 10_001)])
    bench.writer.compact(9_999)
    await eventually(lambda: bench.log.first_index() == 10_000)


async def test_the_writer_waits_while_the_disk_is_full(small_disk: SmallDisk) -> None:
    bench = Bench(small_disk.path / "log")
    bench.writer.append(1, HardState(1), [entry(1)])
    await bench.until(lambda: bench.persisted == [1])
    small_disk.fill(leave_bytes=16 << 10)
    bench.writer.append(2, None, [entry(2, size=2_000_000)])
    await bench.until(lambda: bench.errors)
    bench.writer.append(3, None, [entry(3)])
    await eventually(lambda: bench.attempts >= 5)
    (error,) = bench.errors
    assert isinstance(error, KvError)
    assert error.fault is Fault.DISK_FULL
    assert bench.persisted == [1]
    assert bench.recovered == 0
    small_disk.empty()
    await bench.until(lambda: bench.persisted[-1:] == [3])
    assert bench.recovered == 1
    assert len(read(bench.log)) == 3
    small_disk.fill(leave_bytes=16 << 10)
    bench.writer.append(4, None, [entry(4, size=2_000_000)])
    await bench.until(lambda: len(bench.errors) == 2)  # the disk is full again
    await asyncio.to_thread(bench.writer.stop)  # it stops retrying
    assert bench.writer.failed is None
    assert bench.log.last_index() == 3
    bench.log.close()


async def test_any_other_error_ends_the_writer(bench: Bench) -> None:
    bench.writer.append(1, None, [entry(5)])  # a gap
    await bench.until(lambda: bench.errors)
    assert isinstance(bench.errors[0], ValueError)
    assert bench.writer.failed is bench.errors[0]
    bench.writer.append(2, None, [entry(1)])
    bench.writer.stop()
    await until_idle()
    assert bench.persisted == []
    assert len(bench.errors) == 1


async def test_stopping_writes_what_is_queued(bench: Bench) -> None:
    event = bench.hold()
    for number in range(1, 51):
        bench.writer.append(number, HardState(1, "n1", number), [entry(number)])
    bench.writer.append(51, HardState(1, "n1", 50), ())
    event.set()
    await asyncio.to_thread(bench.writer.stop)
    bench.writer.stop()
    assert bench.log.last_index() == 50
    assert bench.log.initial_state()[0].commit == 50
    with pytest.raises(RuntimeError, match="stopping"):
        bench.writer.append(52, None, [entry(51)])
    await bench.until(lambda: bench.persisted[-1:] == [51])


@pytest.fixture
def patient(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(log_writer, "WAIT_SECONDS", 60.0)


async def test_the_caller_waits_for_a_small_write_of_an_idle_thread(bench: Bench, patient: None) -> None:
    assert bench.writer.append_and_wait(1, HardState(1, "", 0), [entry(1)])
    assert bench.log.last_index() == 1
    assert not bench.writer.append_and_wait(2, None, [Entry(1, 2, bytes(THRESHOLDS.log_wait_bytes + 1))])
    await bench.until(lambda: bench.persisted)
    assert bench.persisted == [2], "the caller knows of the first one"


async def test_the_caller_does_not_wait_behind_other_writes(bench: Bench, patient: None) -> None:
    gate = bench.hold()
    bench.writer.append(1, HardState(1, "", 0), [entry(1)])
    assert not bench.writer.append_and_wait(2, None, [entry(2)])
    gate.set()
    await bench.until(lambda: bench.persisted[-1:] == [2])
    assert bench.writer.append_and_wait(3, None, [entry(3)])
    assert read(bench.log) == [entry(1), entry(2), entry(3)]


async def test_a_sync_that_hangs_does_not_block_the_caller(bench: Bench) -> None:
    gate = bench.hold()
    assert not bench.writer.append_and_wait(1, HardState(1, "", 0), [entry(1)])
    assert bench.log.last_index() == 0
    gate.set()
    await bench.until(lambda: bench.persisted == [1])


async def test_on_a_full_disk_compaction_does_not_wait_for_failed_appends(
    bench: Bench, monkeypatch: pytest.MonkeyPatch
) -> None:
    """Only the compaction may be able to free space."""
    bench.writer.append(1, None, [entry(index) for index in range(1, 11)])
    await bench.until(lambda: bench.persisted == [1])
    persist = bench.log.persist

    def full(*arguments: object, **more: object) -> None:
        if bench.log.first_index() <= 8:
            raise KvError(Fault.DISK_FULL)
        persist(*arguments, **more)

    monkeypatch.setattr(bench.log, "persist", full)
    bench.writer.append(2, None, [entry(11)])
    await bench.until(lambda: bench.errors)
    bench.writer.compact(8)
    await bench.until(lambda: bench.persisted == [1, 2])
    assert read(bench.log) == [entry(9), entry(10), entry(11)]
