"""The Raft log after a crash at any write, sync, creation or removal of a file, and after errors of the disk.

A crash may leave any part of what was not synced. The log must then have its state after the last completed change, or
after the change that was in progress.
"""

from collections.abc import Iterator
from contextlib import contextmanager
from copy import copy
from pathlib import Path
from random import Random

import pytest

from elastickv.errors import Fault, KvError
from elastickv.raft.memory_storage import MemoryStorage
from elastickv.raft.types import Entry, HardState, SnapshotMeta
from elastickv.storage.log.disk_log import DiskLog
from tests.kit.fakes.crash_disk import CrashDisk, write_files
from tests.kit.soak import thorough

SEGMENT_BYTES = 2048
"""Small, so that the files are often full."""


class Change:
    """A random change of a log, which can be made repeatedly."""

    def __init__(self, rng: Random, model: MemoryStorage) -> None:
        first, last, hard = model.first_index(), model.last_index(), model.initial_state()[0]
        self.hard_state: HardState | None = None
        self.entries: list[Entry] = []
        self.snapshot: SnapshotMeta | None = None
        self.compact_to = 0
        kind = rng.random()
        if kind < 0.2:
            self.compact_to = rng.randint(first - 1, last)
            return
        term = max(hard.term, 1) + (rng.random() < 0.2)
        if kind < 0.25:
            self.snapshot = SnapshotMeta(last + rng.randint(1, 5), term)
            self.hard_state = HardState(term, "n1", self.snapshot.index)
            return
        if rng.random() < 0.7:
            self.hard_state = HardState(term, rng.choice(["", "n1", "n22"]), rng.randint(first - 1, last))
        else:
            term = hard.term
        if rng.random() < 0.8 and term:
            begin = max(last + 1 - rng.choice([0, 0, 0, 1, 5]), first)
            for index in range(begin, begin + rng.randint(1, 5)):
                self.entries.append(Entry(term, index, rng.randbytes(rng.choice([0, 10, 100, 1000]))))

    def make(self, log: DiskLog | MemoryStorage) -> None:
        if self.compact_to:
            log.compact(self.compact_to)
        else:
            log.persist(self.hard_state, self.entries, snapshot=self.snapshot)


def copy_of(model: MemoryStorage) -> MemoryStorage:
    """`deepcopy` cannot copy frozen classes that are compiled."""
    twin = copy(model)
    twin._entries = list(model._entries)
    return twin


def has_state_of(log: DiskLog, model: MemoryStorage) -> bool:
    """Whether the log has the same state. It may begin earlier, because compaction is not written to disk."""
    first, last = model.first_index(), model.last_index()
    return (
        log.initial_state()[0] == model.initial_state()[0]
        and log.last_index() == last
        and log.first_index() <= first
        and log.term(first - 1) == model.term(first - 1)
        and log.entries(first, last + 1, 1 << 40) == model.entries(first, last + 1, 1 << 40)
    )


@contextmanager
def opened(directory: Path) -> Iterator[DiskLog]:
    log = DiskLog(directory, segment_bytes=SEGMENT_BYTES, cache_bytes=500)
    try:
        yield log
    finally:
        log.close()


def test_a_crash_before_and_after_each_change_of_the_files(tmp_path: Path) -> None:
    rng = Random(1)
    crashes: list[tuple[str, dict[str, bytes], list[MemoryStorage]]] = []
    """What was interrupted, the files that are left, and the states that the log may have."""
    model = MemoryStorage()
    possible = [model]
    (tmp_path / "log").mkdir()
    with pytest.MonkeyPatch.context() as monkeypatch:
        disk = CrashDisk(tmp_path / "log", monkeypatch, rng)

        def crash(what: str) -> None:
            for keep in (lambda: True, lambda: False, lambda: rng.random() < 0.5, lambda: rng.random() < 0.9):
                crashes.append((what, disk.after_crash(keep), possible))

        disk.before_change = crash
        with opened(tmp_path / "log") as log:
            for _ in range(thorough(150, otherwise=50)):
                change = Change(rng, model)
                before, model = model, copy_of(model)
                change.make(model)
                possible = [before, model]
                change.make(log)
                possible = [model]
                crash("nothing")
    assert {what for what, _, _ in crashes} == {"create", "write", "sync", "rename", "remove", "nothing"}
    for number, (what, files, possible) in enumerate(crashes):
        directory = tmp_path / str(number)
        write_files(directory, files)
        with opened(directory) as log:
            assert log.damage == ""
            states = [state for state in possible if has_state_of(log, state)]
            assert states, f"crash {number}, before: {what}"
            # The log continues to work, and what the crash has left never comes back.
            found = copy_of(states[-1])
            following = Change(rng, found)
            following.make(log)
            following.make(found)
        with opened(directory) as log:
            assert log.damage == ""
            assert has_state_of(log, found), f"crash {number}, before: {what}"


class PowerCut(BaseException):
    pass


def attempted(change: Change, log: DiskLog) -> bool:
    """Try to make a change. Return whether the disk has accepted it."""
    try:
        change.make(log)
        return True
    except KvError as error:
        if error.fault is not Fault.DISK_FULL:
            raise
        return False


@pytest.mark.parametrize("seed", range(40))
def test_repeated_crashes_and_errors_of_the_disk(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, seed: int) -> None:
    """The crashes also happen while the log is opened. Some end only the process. Then the next process finds all that
    was written, but some of it may not be on disk yet."""
    rng = Random(seed)
    possible = [MemoryStorage()]
    directory = tmp_path / "0"
    directory.mkdir()
    disk = CrashDisk(directory, monkeypatch, rng)
    for life in range(1, 15):
        left = rng.choice([5, 100]) * rng.random()

        def count(what: str) -> None:
            nonlocal left
            left -= 1
            if left < 0:
                raise PowerCut

        disk.before_change = count
        disk.fails = lambda: False
        try:
            with opened(directory) as log:
                assert log.damage == ""
                model = [state for state in possible if has_state_of(log, state)][-1]
                possible = [model]
                disk.fails = lambda: rng.random() < 0.05
                while True:
                    change = Change(rng, model)
                    after = copy_of(model)
                    change.make(after)
                    possible.append(after)
                    while not attempted(change, log):
                        assert has_state_of(log, model), "a failed write changes nothing"
                    possible = [model := after]
                    assert has_state_of(log, model)
        except PowerCut:
            if rng.random() < 0.5:
                continue
            monkeypatch.undo()
            directory = tmp_path / str(life)
            write_files(directory, disk.after_crash(lambda: rng.random() < 0.5))
            disk = CrashDisk(directory, monkeypatch, rng)
