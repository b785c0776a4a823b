"""Migrates directories that eccaadb has written. tests/e2e/test_released_data.py asks the nodes for the data."""

import errno
import itertools
import json
import os
import shutil
from contextlib import closing, suppress
from dataclasses import replace
from unittest import mock

import lmdb
import pytest

from elastickv.converters import format_0
from elastickv.errors import KvError
from elastickv.kv.replication.state_machine import merge_entries
from elastickv.kv.views.layers import Layer
from elastickv.storage.codec import Corruption
from elastickv.storage.data_dir import DataDirectory, DataDirectoryError
from elastickv.storage.log.disk_log import DiskLog
from elastickv.storage.state.lmdb_engine import LmdbEngine
from elastickv.tools.recovery import directories
from tests.formats import contents, released


@pytest.fixture(scope="module")
def recorded(tmp_path_factory):
    directory = tmp_path_factory.mktemp("format-0")
    released.unpack(0, directory)
    return directory


@pytest.fixture
def old(recorded, tmp_path):
    """The directory of n2, which has data in its state and in its log."""
    return shutil.copytree(recorded / "killed/n2", tmp_path / "n2")


def migrate(path):
    format_0.migrate(path, path.name, "password")
    return path


def stored(path):
    """Return the applied mark, the state, the hard state and the entries."""
    with closing(LmdbEngine(path / "state")) as engine, closing(DiskLog(path / "log")) as log:
        entries = log.entries(log.first_index(), log.last_index() + 1, 1 << 40)
        return engine.applied(), dict(engine.scan(b"", b"")), log.initial_state()[0], entries


def state_at(path, index):
    applied, state, _, entries = stored(path)
    assert applied.index <= index <= applied.index + len(entries)
    changes = Layer()
    merge_entries(changes, entries[: index - applied.index])
    state = {key: value for key, value in state.items() if not changes.masks(key)} | changes.puts
    return {key: value for key, value in state.items() if value is not None}


def identity(path):
    return json.loads((path / "identity.json").read_text())


def files(path):
    return {file: file.read_bytes() for file in (path / "identity.json", *path.glob("*/data.mdb"))}


def test_all_nodes_have_the_same_bytes_wherever_their_states_ended(recorded, tmp_path):
    root = shutil.copytree(recorded, tmp_path / "all")
    n1, n2, n3, stopped = (migrate(root / name) for name in ("killed/n1", "killed/n2", "killed/n3", "stopped/n1"))
    behind, ahead, last = (stored(path)[0].index for path in (n1, n2, stopped))
    assert behind < ahead < last
    assert state_at(n1, ahead) == state_at(n2, ahead) == state_at(n3, ahead)
    # The stopped cluster has also run in a later term, in which the last entry may have been committed.
    longest = max(n1, n2, key=lambda path: stored(path)[3][-1].index)
    end = stored(longest)[3][-1].index
    assert state_at(stopped, last) in (state_at(longest, end), state_at(longest, end - 1))
    assert any(contents.UNCERTAIN in key for key in state_at(longest, end).keys() - state_at(longest, end - 1).keys())


def test_the_vote_and_the_entries_that_may_not_be_committed_stay(old):
    with lmdb.open(str(old / "log"), readonly=True, lock=False) as log, log.begin() as transaction:
        hard = transaction.get(b"\0\0")
        terms = {int.from_bytes(key): int.from_bytes(raw[1:9]) for key, raw in transaction.cursor() if len(key) == 8}
    applied, _, now, entries = stored(migrate(old))
    assert (now.term, now.vote) == (int.from_bytes(hard[1:9]), hard[17:-8].decode())
    assert now.vote
    assert now.commit == max(applied.index, int.from_bytes(hard[9:17]))
    assert {entry.index: entry.term for entry in entries} == {i: term for i, term in terms.items() if i > applied.index}
    assert len(entries) > 100
    assert not list(old.glob("log/*.mdb"))


def test_a_node_that_never_wrote_its_state_gets_all_data_from_its_log(old, recorded, tmp_path):
    expected = migrate(shutil.copytree(old, tmp_path / "other/n2"))
    shutil.rmtree(old / "state")
    last = stored(expected)[3][-1].index
    assert state_at(migrate(old), last) == state_at(expected, last)
    assert directories.inspect(old) == replace(directories.inspect(expected), first_index=1)


class Crash(BaseException):
    pass


def test_a_crash_at_any_point_loses_nothing(recorded, tmp_path, monkeypatch):
    clean = migrate(shutil.copytree(recorded / "killed/n2", tmp_path / "clean/n2"))
    expected, refused = (stored(clean), identity(clean)), 0
    for point in itertools.count(1):  # the first write only notes the process ID in the lock
        path = shutil.copytree(recorded / "killed/n2", tmp_path / "n2")
        before, calls = files(path), itertools.count()

        def interrupted(call, calls=calls, point=point):
            def wrapper(*arguments, **options):
                if next(calls) == point:
                    raise Crash
                return call(*arguments, **options)

            return wrapper

        with monkeypatch.context() as patch:
            for name in ("fsync", "fdatasync", "write", "pwrite", "unlink", "replace"):
                patch.setattr(os, name, interrupted(getattr(os, name)))
            patch.setattr(format_0, "put_sorted", interrupted(format_0.put_sorted))
            with suppress(Crash):
                migrate(path)
                break
        # Either the old release finds its files, or it refuses the directory.
        refused += identity(path)["format"] != 1
        assert identity(path)["format"] != 1 or files(path) == before
        assert (stored(migrate(path)), identity(path)) == expected, point
        shutil.rmtree(path)
    assert 5 < refused < point - 5


def test_a_full_disk_is_reported_and_nothing_is_changed(old):
    before = files(old)
    full = OSError(errno.ENOSPC, "full")
    with mock.patch("os.pwrite", side_effect=full), pytest.raises(KvError, match="No space left on device"):
        migrate(old)
    assert files(old) == before


@pytest.mark.parametrize(
    ("key", "message"),
    [(None, "log entry .* is damaged"), (b"\0\0", "the hard state of the log is damaged")],
)
def test_a_damaged_log_is_reported_and_nothing_is_changed(key, message, old):
    with lmdb.open(str(old / "log"), map_size=1 << 30) as log, log.begin(write=True) as transaction:
        key = key or max(key for key, _ in transaction.cursor())
        transaction.put(key, transaction.get(key)[:-1] + b"?")
    before = files(old)
    with pytest.raises(Corruption, match=message):
        migrate(old)
    assert files(old) == before


def test_a_node_that_had_lost_its_log_knows_it(old):
    shutil.rmtree(old / "log")
    assert directories.inspect(migrate(old)).lost == "the log is missing"


def test_only_its_own_node_migrates_a_directory(old):
    before = files(old)
    format_0.migrate(old, "n1", "")
    with pytest.raises(DataDirectoryError, match="belongs to node 'n2'"):
        DataDirectory.open(old, "n1")
    with pytest.raises(DataDirectoryError, match="has the format version 0: start its node once"):
        directories.inspect(old)
    assert files(old) == before


def test_a_newer_directory_without_its_secret_is_not_migrated_again(old):
    before = identity(old)
    expected = stored(migrate(old))
    (old / "identity.json").write_text(json.dumps(before))
    with pytest.raises(DataDirectoryError, match="is damaged: cluster_secret is missing"):
        migrate(old)
    assert stored(old) == expected


def test_a_secret_that_can_be_calculated_is_reported_until_it_is_replaced(old):
    with closing(DataDirectory.open(migrate(old), "n2")) as directory:
        assert format_0.warnings(directory) == [format_0.PUBLIC_SECRET]
    (old / "cluster-secret").write_text("too short")
    with pytest.raises(DataDirectoryError, match="cluster-secret must contain one word of 32 to 256"):
        DataDirectory.open(old, "n2")
    (old / "cluster-secret").write_text("\ufeff" + "s" * 32 + "\n")
    with closing(DataDirectory.open(old, "n2")) as directory:
        assert (directory.cluster_secret, format_0.warnings(directory)) == (b"s" * 32, [])
    assert (old / "identity.json").stat().st_mode & 0o077 == 0


def test_the_recording_has_every_kind_of_change_of_a_tree(recorded):
    """Otherwise the other tests would not show that it is converted."""
    with lmdb.open(str(recorded / "stopped/n1/state"), readonly=True, lock=False, max_dbs=2) as state:
        data = state.open_db(b"data", create=False)
        with state.begin(data) as transaction:
            slots = [raw for key, raw in transaction.cursor() if len(key) == 16 and key[:1] + key[9:10] == b"Es"]
    assert {slot[4:6] for slot in slots} == {b"\3\0", b"\3\1", b"\3\2"}
    assert any(slot[5:7] == b"\0\xff" for slot in slots)
