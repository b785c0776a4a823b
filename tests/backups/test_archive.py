"""The directory of `elastickv archive`: which files it needs, and what it restores."""

from __future__ import annotations

import os
import signal
from collections.abc import Iterator, Sequence
from contextlib import closing, nullcontext
from pathlib import Path
from typing import Any

import pytest
import xxhash

from elastickv.backups import archive as archive_module
from elastickv.backups.archive import BACKUP, ENTRIES, Archive, Schedule, Status, _Follower, find
from elastickv.backups.command import restore
from elastickv.kv.effects import encode
from elastickv.kv.hybrid_clock import earliest
from elastickv.kv.keyspace import u64
from elastickv.kv.layers import Layer
from elastickv.kv.state_machine import TIMESTAMP_KEY
from elastickv.pb import raftadmin_pb2 as pb
from elastickv.raft.types import ConfChange, ConfChangeKind, ConfChangeStep, Entry, EntryKind
from elastickv.storage.backup_file import End, Header, encode_end, encode_header
from elastickv.storage.codec import Corruption, encode_conf_change
from elastickv.storage.data_dir import DataDirectory
from elastickv.storage.lmdb_engine import LmdbEngine
from elastickv.storage.log_archive import encode_entries

DAY_MS = 86_400_000


def add_backup(archive: Archive, index: int, day: int) -> Path:
    header = Header(1, "0.1.0", "c", index, 1, day * DAY_MS)
    path = archive.path(index, BACKUP)
    path.write_bytes(encode_header(header) + encode_end(header, End(0, xxhash.xxh3_128_hexdigest(b""))))
    return path


def add_entries(archive: Archive, after: int, count: int, damaged: int = 0) -> Path:
    """Write a file with two records, of which the end is missing if it is damaged."""
    path = archive.path(after, ENTRIES)
    entries = [Entry(1, after + number, b"data") for number in range(1, count + 1)]
    data = encode_entries(after, 1, entries[:1]) + encode_entries(after + 1, 1, entries[1:])
    path.write_bytes(data[: len(data) - damaged])
    return path


def indexes(parts: Sequence[Sequence[Entry]]) -> list[int]:
    return [entry.index for part in parts for entry in part]


@pytest.fixture
def archive(tmp_path: Path) -> Archive:
    (tmp_path / "c").mkdir()
    return Archive(tmp_path / "c")


def test_entries_are_read_from_any_index(archive: Archive) -> None:
    add_entries(archive, 0, 3)
    add_entries(archive, 3, 4)
    for after in range(8):
        assert indexes(list(archive.entries_after(after))) == list(range(after + 1, 8))
    assert archive.last_index() == 7


def test_a_crash_may_leave_an_incomplete_end(archive: Archive) -> None:
    add_entries(archive, 0, 3, damaged=1)
    assert archive.last_index() == 1
    add_entries(archive, 1, 5)
    assert indexes(list(archive.entries_after(0))) == [1, 2, 3, 4, 5, 6]


def test_missing_entries_are_noticed(archive: Archive) -> None:
    add_entries(archive, 0, 3)
    add_entries(archive, 5, 3)
    with pytest.raises(Corruption, match="lacks the log entries 4 to 5"):
        list(archive.entries_after(0))
    assert indexes(list(archive.entries_after(5))) == [6, 7, 8]
    archive.note(Status(since=5, index=9, unix_ms=1000))
    with pytest.raises(Corruption, match="lacks the log entries 9 to 9"):
        list(archive.entries_after(5))


def test_the_status_is_on_disk_before_it_gets_its_name(archive: Archive, monkeypatch: pytest.MonkeyPatch) -> None:
    seen: list[int] = []
    monkeypatch.setattr(os, "fsync", lambda _: seen.append(archive.status().index))
    archive.note(Status(index=1))
    assert seen == [0, 1], "the file is synced before the rename, and the directory after it"


def test_timestamps_of_undone_changes_are_not_repeated(
    archive: Archive, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(signal, "signal", lambda *_: None)
    add_backup(archive, 10, 1)
    undone = earliest(3 * DAY_MS) + 7
    archive.path(10, ENTRIES).write_bytes(encode_entries(10, 1, [Entry(1, 11, encode(Layer(), undone))]))
    archive.path(11, ENTRIES).write_bytes(encode_entries(11, 1, [Entry(2, 12, b"")]))  # the no-op of a new leader
    archive.note(Status(index=12, unix_ms=3 * DAY_MS))
    node = ["--raftId", "n1", "--address", "127.0.0.1:1", "--raftDataDir", str(tmp_path / "n1")]
    assert restore([str(archive.directory), "--until", "1970-01-03 00:00:00", *node], {}, print) == 0
    with closing(DataDirectory.open(tmp_path / "n1", "n1")) as made, closing(LmdbEngine(made.state_dir)) as engine:
        assert (engine.applied().index, engine.get(TIMESTAMP_KEY)) == (10, u64(undone))
    add_backup(archive, 20, 4)  # after a gap
    assert archive.newest_timestamp() > earliest(4 * DAY_MS)


def test_old_files_are_deleted_when_nothing_needs_them(archive: Archive) -> None:
    backups = [add_backup(archive, index, day) for day, index in enumerate((10, 20, 30, 40))]
    entries = [add_entries(archive, after, 5) for after in range(5, 45, 5)]
    archive.prune(now=3 * 86_400, keep=1.5 * 86_400)
    # To restore the data of noon of day 1, the backup of day 1 is needed, and the entries after it.
    assert [path.exists() for path in backups] == [False, True, True, True]
    assert [path.exists() for path in entries] == [False] * 3 + [True] * 5
    archive.prune(now=0, keep=86_400)
    assert [path.exists() for path in backups] == [False, True, True, True]


def test_the_newest_backup_before_a_time_is_found(archive: Archive, tmp_path: Path) -> None:
    first, second = add_backup(archive, 10, 1), add_backup(archive, 20, 2)
    archive.note(Status(index=20, unix_ms=3 * DAY_MS))
    assert find(tmp_path, 0)[0] == second
    assert find(archive.directory, 2 * DAY_MS - 1)[0] == first
    with pytest.raises(Corruption, match="has no data of that time: it begins at 1970-01-02 00:00:00"):
        find(tmp_path, DAY_MS - 1)
    with pytest.raises(Corruption, match="has no data of that time: it ends at 1970-01-04 00:00:00"):
        find(tmp_path, 3 * DAY_MS + 1)
    (tmp_path / "d").mkdir()
    with pytest.raises(Corruption, match="contains no backup"):
        find(tmp_path / "d", 0)
    add_backup(Archive(tmp_path / "d"), 1, 1)
    with pytest.raises(Corruption, match="contains several clusters; choose one of"):
        find(tmp_path, 0)


# -- following a cluster ----------------------------------------------------------------------------------------------


class Node:
    """Stands for a node whose log begins after the entry `truncated`."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.last = self.truncated = 0
        self.backups = 0
        monkeypatch.setattr(archive_module, "AdminClient", lambda *_: nullcontext(self))

        def count_due(follower: _Follower) -> None:
            self.backups += follower._next_backup == 0.0
            follower._next_backup = 1.0

        monkeypatch.setattr(_Follower, "_back_up_if_due", count_due)

    def stream(self, request: Any, _: object) -> Iterator[Any]:
        """Send what is new, and then the time."""
        after = request.after
        if after < self.truncated:
            yield pb.EntriesResponse(data=encode_entries(self.last, 1, ()))
        elif after < self.last:
            entries = [Entry(1, index, b"data") for index in range(after + 1, self.last + 1)]
            yield pb.EntriesResponse(data=encode_entries(after, 1, entries))
        yield pb.EntriesResponse(unix_ms=self.last * 1000)


def test_a_gap_is_recorded_and_needs_another_backup(archive: Archive, monkeypatch: pytest.MonkeyPatch) -> None:
    node = Node(monkeypatch)
    follower = _Follower(archive, [], Schedule(1, 1), "")
    node.last = 3
    follower.run("n1")
    assert archive.status() == Status(since=0, index=3, unix_ms=3000)
    assert node.backups == 1
    node.last = 5
    follower.run("n2")
    assert archive.status() == Status(since=0, index=5, unix_ms=5000)
    assert node.backups == 1
    assert indexes(list(archive.entries_after(0))) == [1, 2, 3, 4, 5]

    node.last, node.truncated = 20, 10
    _Follower(archive, [], Schedule(1, 1), "").run("n1")  # after a restart
    assert archive.status() == Status(since=20, index=20, unix_ms=20_000)
    assert node.backups == 2
    with pytest.raises(Corruption, match="lacks the log entries 6 to 20"):
        list(archive.entries_after(0))
    assert indexes(list(archive.entries_after(20))) == []


@pytest.mark.parametrize("newer", ["backup", "entries"])
def test_what_a_newer_release_has_written_is_refused_and_not_called_damaged(newer, archive, tmp_path, capsys):
    header = Header(99 if newer == "backup" else 1, "9.0.0", "c", 1, 1, DAY_MS)
    empty = End(0, xxhash.xxh3_128_hexdigest(b""))
    archive.path(1, BACKUP).write_bytes(encode_header(header) + encode_end(header, empty))
    change = ConfChange((ConfChangeStep(ConfChangeKind.ADD_VOTER, "n1", "a:1"),), format_version=99)
    finalised = Entry(1, 2, encode_conf_change(change), EntryKind.CONFIG)
    archive.path(1, ENTRIES).write_bytes(encode_entries(1, 1, [finalised]))
    (archive.directory / "status.json").write_text('{"index": 2, "timeline": 3}')
    assert restore([str(archive.directory), "--raftDataDir", str(tmp_path / "data")], {}, print) == 1
    error = capsys.readouterr().err
    assert "is newer than this program: it has the format version 99" in error
    assert "damaged" not in error
    assert not list(tmp_path.glob("data/*"))
