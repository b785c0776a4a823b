"""The Raft log in files, in addition to tests/contract: restarts, damage, reused files, a full disk, threads.

`test_disk_log_crashes` tests what crashes leave.
"""

import errno
import os
import threading
import time
from itertools import pairwise
from pathlib import Path
from random import Random

import pytest

from elastickv.errors import Fault, KvError
from elastickv.raft.storage import SnapshotPending, StorageError
from elastickv.raft.types import ConfState, Entry, HardState, SnapshotMeta
from elastickv.storage.codec import Corruption
from elastickv.storage.log.disk_log import SEGMENT_BYTES, STEPS, DiskLog
from elastickv.thresholds import THRESHOLDS
from tests.kit.small_disk import SmallDisk

NO_LIMIT = 1 << 62


def entries(first: int, last: int, term: int = 1, size: int = 10) -> list[Entry]:
    return [Entry(term, index, b"%d/" % index + b"x" * size) for index in range(first, last + 1)]


def read(log: DiskLog) -> list[Entry]:
    return log.entries(log.first_index(), log.last_index() + 1, NO_LIMIT)


def fails(*arguments: object) -> None:
    raise OSError(errno.EIO, "Input/output error")


def files(directory: Path) -> list[Path]:
    return sorted(directory.glob("*.segment"))


# -- restarts -------------------------------------------------------------------------------------------------------


def test_all_data_survives_a_restart(tmp_path: Path) -> None:
    log = DiskLog(tmp_path)
    written = entries(1, 50) + entries(51, 80, term=4) + entries(81, 100, term=5)
    log.persist(HardState(5, "n2", 90), written)
    log.compact(60)
    log.close()
    log = DiskLog(tmp_path)
    assert log.last_index() == 100
    assert log.first_index() == 1, "compaction is not written to disk"
    log.compact(60)
    assert read(log) == written[60:]
    assert [log.term(index) for index in (60, 80, 81, 100)] == [4, 4, 5, 5]
    assert log.initial_state()[0] == HardState(5, "n2", 90)
    log.close()


def test_large_entries_among_small_ones_survive_a_restart(tmp_path: Path) -> None:
    """They are written from where they are, so their record takes several writes."""
    log = DiskLog(tmp_path)
    written = entries(1, 2) + entries(3, 4, size=1 << 20) + entries(5, 5) + entries(6, 6, size=1 << 20) + entries(7, 7)
    for part in (written[:5], written[5:6], written[6:]):
        log.persist(HardState(1), part)
    log.close()
    log = DiskLog(tmp_path)
    assert read(log) == written
    log.close()


def test_the_commit_index_is_never_lower_than_the_applied_index(tmp_path: Path) -> None:
    log = DiskLog(tmp_path)
    log.persist(HardState(3, "n1", 4), entries(1, 9, term=3))
    log.set_conf_state(ConfState(voters=("n1",)), applied=7)
    assert log.initial_state() == (HardState(3, "n1", 7), ConfState(voters=("n1",)))
    log.close()


def test_bootstrap_happens_once(tmp_path: Path) -> None:
    log = DiskLog(tmp_path)
    assert log.is_new()
    log.bootstrap(entries(1, 1), HardState(1, "", 1))
    with pytest.raises(ValueError, match="not empty"):
        log.bootstrap(entries(1, 1), HardState(1, "", 1))
    log.close()
    log = DiskLog(tmp_path)
    assert not log.is_new()
    log.close()


def test_a_snapshot_raises_the_commit_index_and_the_term(tmp_path: Path) -> None:
    log = DiskLog(tmp_path)
    log.persist(HardState(3, "n1", 1), entries(1, 2))
    log.install_snapshot(SnapshotMeta(20, 3))
    assert log.initial_state()[0] == HardState(3, "n1", 20)
    with pytest.raises(ValueError, match="older than the log"):
        log.install_snapshot(SnapshotMeta(19, 3))
    log.install_snapshot(SnapshotMeta(30, 4))
    assert log.initial_state()[0] == HardState(4, "", 30)
    log.close()


def test_the_snapshot_to_send(tmp_path: Path) -> None:
    log = DiskLog(tmp_path)
    log.set_snapshot(SnapshotMeta(5, 1))
    assert log.snapshot() == SnapshotMeta(5, 1)
    log.set_snapshot(None)
    with pytest.raises(SnapshotPending):
        log.snapshot()
    log.close()


def test_compacting_beyond_the_end(tmp_path: Path) -> None:
    log = DiskLog(tmp_path)
    log.persist(None, entries(1, 5))
    with pytest.raises(ValueError, match="it ends at 5"):
        log.compact(6)
    log.compact(5)
    log.compact(3)  # this was done before
    assert log.first_index() == 6
    log.close()


def test_the_cache_keeps_its_limit(tmp_path: Path) -> None:
    log = DiskLog(tmp_path, cache_bytes=50_000)
    for first in range(1, 1000, 10):
        log.persist(None, entries(first, first + 9, size=100))
        assert log._recent_bytes <= 50_000
    assert log._recent_bytes > 30_000
    assert read(log) == entries(1, 1000, size=100)
    log.close()


def test_terms_are_stored_as_runs(tmp_path: Path) -> None:
    log = DiskLog(tmp_path, cache_bytes=0)
    log.persist(None, [Entry(1 + index // 700, index, b"") for index in range(1, 5001)])
    log.close()
    log = DiskLog(tmp_path, cache_bytes=0)
    assert len(log._runs) == 8
    assert all(log.term(index) == 1 + index // 700 for index in range(1, 5001))
    log.close()


# -- files ------------------------------------------------------------------------------------------------------------


def test_a_file_grows_in_large_steps(tmp_path: Path) -> None:
    """Most writes then only change blocks that were written before."""
    log = DiskLog(tmp_path)
    sizes = set()
    for index in range(1, 301):
        log.persist(None, entries(index, index, size=8000))
        (file,) = files(tmp_path)
        sizes.add(file.stat().st_size)
    step = SEGMENT_BYTES // STEPS
    assert sizes == {step, 2 * step, 3 * step}
    assert 2_400_000 < log.used_bytes() < 2_500_000
    assert log.size_bytes() == 3 * step
    log.close()


def test_files_without_needed_entries_are_used_again(tmp_path: Path) -> None:
    log = DiskLog(tmp_path, segment_bytes=10_000)
    inodes = set()
    for index in range(1, 1001):
        log.persist(HardState(1, "n1", index), entries(index, index, size=1000))
        log.compact(max(index - 25, 0))
        inodes |= {file.stat().st_ino for file in files(tmp_path)}
    assert len(inodes) <= 5
    assert log.size_bytes() < 60_000
    expected = entries(976, 1000, size=1000)
    assert read(log) == expected
    log.close()
    log = DiskLog(tmp_path, segment_bytes=10_000)
    assert log.damage == ""
    log.compact(975)
    assert read(log) == expected
    log.close()


def test_space_that_is_not_needed_soon_is_returned_to_the_file_system(tmp_path: Path) -> None:
    log = DiskLog(tmp_path, segment_bytes=10_000)
    for index in range(1, 101):
        log.persist(None, entries(index, index, size=1000))
    log.persist(None, entries(101, 101, size=3_000_000))
    log.persist(None, entries(102, 105, size=1000))
    assert log.size_bytes() > 3_100_000
    log.compact(100)
    assert [entry.index for entry in read(log)] == [101, 102, 103, 104, 105]
    log.compact(101)
    assert log.size_bytes() < 20_000
    assert sum(file.stat().st_size for file in files(tmp_path)) == log.size_bytes()
    assert read(log) == entries(102, 105, size=1000)
    log.close()


def test_a_large_file_that_is_used_again_shrinks_while_the_space_is_scarce(tmp_path: Path) -> None:
    log = DiskLog(tmp_path, segment_bytes=100_000)
    for index in range(1, 202):
        log.persist(None, entries(index, index, size=1000))
        log.compact(max(index - 100, 0))
    log.limit_files(20_000)
    log.compact(200)
    assert sum(file.stat().st_size for file in files(tmp_path)) == log.size_bytes() <= 20_000
    log.persist(None, entries(202, 202, size=1000))
    log.close()
    log = DiskLog(tmp_path)
    assert (log.damage, read(log)[-2:]) == ("", entries(201, 202, size=1000))
    log.close()


def test_small_records_share_their_place_in_memory_and_are_measured(tmp_path: Path) -> None:
    log = DiskLog(tmp_path, cache_bytes=0)
    expected = entries(1, 500, size=300)
    for entry in expected:
        log.persist(None, [entry])
    for entry in entries(491, 495, term=2, size=300):
        log.persist(None, [entry])
        expected[entry.index - 1 :] = [entry]
    log.close()
    log = DiskLog(tmp_path, cache_bytes=0)
    assert len(log._places) < 6
    assert all(log.entries(index, 496, NO_LIMIT) == expected[index - 1 :] for index in (1, 2, 200, 490, 491, 495))
    assert log.bytes_after(0) == log.used_bytes()
    assert log.bytes_after(250) == pytest.approx(log.used_bytes() / 2, rel=0.05)
    assert 100_000 - THRESHOLDS.log_place_bytes < log.bytes_after(log.index_before(100_000)) <= 100_000
    assert (log.index_before(0), log.index_before(NO_LIMIT), log.bytes_after(495)) == (495, 0, 0)
    log.close()


def test_a_start_reads_each_file_once(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    log = DiskLog(tmp_path, segment_bytes=10_000)
    for index in range(1, 51):
        log.persist(None, entries(index, index, size=1000))
    log.close()
    whole_reads, read_bytes = [], Path.read_bytes
    monkeypatch.setattr(Path, "read_bytes", lambda path: whole_reads.append(path) or read_bytes(path))
    DiskLog(tmp_path, segment_bytes=10_000).close()
    assert sorted(whole_reads) == files(tmp_path)


def test_a_long_log_is_compacted_a_few_files_at_a_time(tmp_path: Path) -> None:
    log = DiskLog(tmp_path, segment_bytes=2000)
    for index in range(1, 121):
        log.persist(None, entries(index, index, size=1000))
    counts = [len(files(tmp_path))]
    while log.first_index() <= 119:
        log.compact(log.compaction_step(119))
        counts.append(len(files(tmp_path)))
    assert (counts[0], counts[-1]) == (60, 2), "one file is kept for later use"
    assert max(before - after for before, after in pairwise(counts)) <= 3 * THRESHOLDS.log_step_files
    log.close()


# -- damage -----------------------------------------------------------------------------------------------------------


def test_a_changed_bit_never_changes_an_entry(tmp_path: Path) -> None:
    """Any record can be damaged. The log begins after it, or ends before it when it is the last one."""
    log = DiskLog(tmp_path, segment_bytes=1600)
    ends = []
    for index in range(1, 21):
        log.persist(HardState(index, "n1", index - 1), [Entry(index, index, b"%d/" % index + b"x" * 20)])
        ends.append((log._segments[-1].path, log._end))
    written = read(log)
    log.close()
    assert len(files(tmp_path)) == 2
    rng = Random(1)
    begin = 0
    for index, (path, end) in enumerate(ends, start=1):
        if index > 1 and path != ends[index - 2][0]:
            begin = 0
        intact = path.read_bytes()
        for _ in range(10):
            damaged = bytearray(intact)
            damaged[rng.randrange(begin, end)] ^= 1 << rng.randrange(8)
            path.write_bytes(damaged)
            log = DiskLog(tmp_path, segment_bytes=1600)
            if index == 20:
                assert log.damage == "", "this looks like a crash during the last write"
                assert read(log) == written[:-1]
                assert log.initial_state()[0] == HardState(19, "n1", 18)
            else:
                assert log.damage != ""
                assert read(log) == written[index:]
                assert log.term(index) == index
                assert log.initial_state()[0] == HardState(20, "n1", 19)
            log.close()
        path.write_bytes(intact)
        begin = end


def test_only_damaged_records_with_entries_remove_entries(tmp_path: Path) -> None:
    log = DiskLog(tmp_path)
    log.persist(None, entries(1, 5))
    begin = log._end
    log.persist(HardState(2, "n2", 1))
    log.persist(HardState(3, "n3", 1))
    log.close()
    (file,) = files(tmp_path)
    content = bytearray(file.read_bytes())
    content[begin + 20] ^= 1
    file.write_bytes(content)
    log = DiskLog(tmp_path)
    assert "1 records before byte" in log.damage
    assert read(log) == entries(1, 5)
    assert log.initial_state()[0] == HardState(3, "n3", 1)
    log.close()


def test_an_entry_that_is_damaged_later_is_noticed_when_it_is_read(tmp_path: Path) -> None:
    log = DiskLog(tmp_path, cache_bytes=0)
    for index in range(1, 11):
        log.persist(None, entries(index, index))
    (file,) = files(tmp_path)
    file.write_bytes(file.read_bytes().replace(b"7/xxx", b"7/xyx"))
    assert log.entries(1, 7, NO_LIMIT) == entries(1, 6)
    with pytest.raises(Corruption, match="log entry 7 is damaged"):
        log.entries(1, 11, NO_LIMIT)
    log.close()


@pytest.mark.parametrize("later", [0, 3])
def test_the_file_of_an_unreadable_record_gets_no_more_records_and_is_removed(tmp_path, later):
    log = DiskLog(tmp_path, cache_bytes=0)
    for index in range(1, 11):
        log.persist(HardState(1, "n1", index), entries(index, index))
    (file,) = files(tmp_path)
    file.write_bytes(file.read_bytes().replace(b"7/xxx", b"7/xyx"))
    with pytest.raises(Corruption):
        log.entries(7, 8, NO_LIMIT)
    log.persist(None, entries(11, 10 + later))
    assert (log.unreadable.first_index, log.last_index_beside_unreadable()) == (7, 10)
    log.discard_unreadable(10)
    assert (log.unreadable, file.exists()) == (None, False)
    log.close()
    log = DiskLog(tmp_path)
    assert (log.damage, read(log), log.initial_state()[0]) == ("", entries(11, 10 + later), HardState(1, "n1", 10))
    log.close()


def test_data_that_contain_records_are_never_taken_for_records(tmp_path: Path) -> None:
    """A client writes a copy of an old log. Then the record around it is damaged."""
    other = DiskLog(tmp_path / "other")
    other.persist(HardState(9, "n9", 9), entries(1, 9, term=9))
    other.close()
    (copy,) = files(tmp_path / "other")
    log = DiskLog(tmp_path / "log")
    log.persist(HardState(1, "n1", 0), entries(1, 1))
    begin = log._end
    log.persist(None, [Entry(1, 2, copy.read_bytes()[:1000])])
    log.close()
    (file,) = files(tmp_path / "log")
    content = bytearray(file.read_bytes())
    content[begin] ^= 1
    file.write_bytes(content)
    log = DiskLog(tmp_path / "log")
    assert read(log) == entries(1, 1)
    assert log.initial_state()[0] == HardState(1, "n1", 0)
    log.close()


# -- a full disk ------------------------------------------------------------------------------------------------------


def test_a_failed_write_changes_nothing(small_disk: SmallDisk) -> None:
    log = DiskLog(small_disk.path / "log", cache_bytes=0)
    log.persist(HardState(1, "n1", 0), entries(1, 10, size=1000))
    small_disk.fill(leave_bytes=20 << 10)
    before = read(log), log.initial_state(), log.term(10)
    for tail, snapshot in (
        (entries(5, 200, term=2, size=10_000), None),
        (entries(101, 300, size=10_000), SnapshotMeta(100, 2)),
    ):
        with pytest.raises(KvError) as caught:
            log.persist(HardState(2, "n2", 5), tail, snapshot=snapshot)
        assert caught.value.fault is Fault.DISK_FULL
        assert (read(log), log.initial_state(), log.term(10)) == before
    small_disk.empty()
    log.persist(HardState(2, "n2", 5), entries(5, 200, term=2, size=10_000))
    expected = entries(1, 4, size=1000) + entries(5, 200, term=2, size=10_000)
    assert read(log) == expected
    log.close()
    log = DiskLog(small_disk.path / "log")
    assert read(log) == expected
    log.close()


def test_a_log_that_is_compacted_needs_no_free_space(small_disk: SmallDisk) -> None:
    log = DiskLog(small_disk.path / "log", segment_bytes=1 << 16)
    for index in range(1, 201):
        log.persist(None, entries(index, index, size=1000))
    small_disk.fill()
    failures = 0
    for index in range(201, 1001):
        log.compact(index - 100)
        try:
            log.persist(HardState(1, "n1", index), entries(index, index, size=1000))
        except KvError:
            failures += 1
            log.persist(HardState(1, "n1", index), entries(index, index, size=1000))
    assert failures == 1, "the log used the space of its oldest files for the newest one"
    assert read(log) == entries(901, 1000, size=1000)
    log.close()


def test_the_file_of_a_failed_write_is_used_again_if_it_cannot_be_removed(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    for attempt in range(20):  # the files have random names
        log = DiskLog(tmp_path / str(attempt), segment_bytes=1000)
        log.persist(HardState(1, "n1", 1), entries(1, 10, size=100))
        with monkeypatch.context() as patch:
            patch.setattr(os, "fdatasync", fails)
            patch.setattr(os, "unlink", fails)
            with pytest.raises(KvError):
                log.persist(HardState(2, "n2", 1), entries(11, 11))
        log.persist(HardState(2, "n2", 1), entries(11, 12))
        log.persist(HardState(3, "n3", 1), entries(13, 13))
        log.close()
        assert len(files(tmp_path / str(attempt))) == 2
        log = DiskLog(tmp_path / str(attempt), segment_bytes=1000)
        assert log.damage == ""
        assert log.initial_state()[0] == HardState(3, "n3", 1)
        assert read(log) == entries(1, 10, size=100) + entries(11, 13)
        log.close()


# -- reads during writes ---------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("cache_bytes", "segment_bytes"),
    [(32 << 20, 16 << 20), (0, 16 << 20), (5000, 1 << 14)],
    ids=["cached", "cold", "small files"],
)
def test_a_reader_never_sees_a_part_of_a_change(tmp_path: Path, cache_bytes: int, segment_bytes: int) -> None:
    """The writer replaces, appends and compacts entries. Each read must return the state after one of these changes.

    New entries always have a higher term than all before them, and contain their index and term. So a mixture of two
    states would be visible.
    """
    log = DiskLog(tmp_path, cache_bytes=cache_bytes, segment_bytes=segment_bytes)
    stop = threading.Event()
    wrong: list[object] = []
    answers = 0

    def write() -> None:
        term = 1
        try:
            deadline = time.monotonic() + 1.5
            # On a busy machine, the reader needs more time for the answers that are asserted below.
            while time.monotonic() < deadline + (60 if answers <= 50 else 0):
                term += 1
                first = max(log.last_index() - 20, log.first_index())
                log.persist(
                    HardState(term, "n1", 0),
                    [Entry(term, index, b"%d/%d" % (index, term) + b"x" * 200) for index in range(first, first + 40)],
                )
                if term % 5 == 0:
                    log.compact(max(log.last_index() - 60, log.first_index() - 1))
                if term % 40 == 0:
                    log.install_snapshot(SnapshotMeta(log.last_index() + 5, term))
        except BaseException as error:
            wrong.append(error)
        stop.set()

    thread = threading.Thread(target=write)
    thread.start()
    while not stop.is_set():
        try:
            first = log.first_index()
            got = log.entries(first, log.last_index() + 1, NO_LIMIT)
        except StorageError:
            continue  # the log has changed between the calls
        answers += 1
        terms = [entry.term for entry in got]
        if terms != sorted(terms) or [entry.index for entry in got] != list(range(first, first + len(got))):
            wrong.append(got)
        for entry in got:
            if not entry.data.startswith(b"%d/%dx" % (entry.index, entry.term)):
                wrong.append(entry)
    thread.join()
    assert wrong == []
    assert answers > 50
    log.close()
    DiskLog(tmp_path).close()


# -- erasing --------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize("later", [0, 1, 200])
def test_retired_files_leave_with_their_last_entry_and_are_never_used_again(tmp_path: Path, later: int) -> None:
    log = DiskLog(tmp_path, segment_bytes=1024)
    for index in range(1, 101):
        log.persist(HardState(1, "n2", index), [Entry(1, index, b"deleted" * 10)])
    log.compact(50)
    log.retire_files()
    for index in range(101, 101 + later):
        log.persist(None, entries(index, index))
    log.discard_unreadable(99)
    assert log.last_retired_index() == 100
    assert read(log)[0].data == b"deleted" * 10
    log.discard_unreadable(100)
    assert log.last_retired_index() is None
    assert not any(b"deleted" in file.read_bytes() for file in files(tmp_path))
    log.close()
    log = DiskLog(tmp_path)
    assert (log.damage, log.initial_state()[0], read(log)) == ("", HardState(1, "n2", 100), entries(101, 100 + later))
    log.close()
