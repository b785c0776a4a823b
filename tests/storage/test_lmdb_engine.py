"""LMDB engine, in addition to tests/contract: restarts, a full disk, a replaced environment."""

from __future__ import annotations

import threading
from contextlib import closing, suppress
from pathlib import Path

import pytest

from elastickv.errors import Fault, KvError
from elastickv.raft.types import ConfState
from elastickv.storage.codec import Corruption
from elastickv.storage.engine import Applied, WriteBatch
from elastickv.storage.state.lmdb_engine import LmdbEngine
from elastickv.thresholds import THRESHOLDS
from tests.kit.clusters.damage import PAGE, StateFile
from tests.kit.small_disk import SmallDisk


def test_the_data_and_the_applied_index_survive_a_restart(tmp_path: Path) -> None:
    engine = LmdbEngine(tmp_path)
    mark = Applied(12, 3, ConfState(voters=("n1",)), 9)
    puts: dict[bytes, bytes | None] = {
        b"%d" % number: b"v" * number for number in range(THRESHOLDS.engine_sorted_puts * 2 + 10)
    }
    engine.write(WriteBatch(mark, puts))
    engine.close()
    engine = LmdbEngine(tmp_path)
    assert engine.applied() == mark
    assert dict(engine.scan(b"", b"")) == puts
    engine.close()


def test_a_failed_write_changes_nothing(small_disk: SmallDisk) -> None:
    engine = LmdbEngine(small_disk.path / "state")
    engine.write(WriteBatch(Applied(1, 1), {b"a": b"1", b"b": b"2"}))
    engine.refresh()
    small_disk.fill(leave_bytes=20 << 10)
    large = WriteBatch(Applied(2, 1), {b"a": b"x" * 100_000, b"c": b"x" * 100_000}, [(b"b", b"c")])
    for _ in range(3):
        with pytest.raises(KvError) as caught:
            engine.write(large)
        assert caught.value.fault is Fault.DISK_FULL
        assert "whose disk is full" in caught.value.message or "No space left" in caught.value.message
        engine.refresh()
        assert list(engine.scan(b"", b"")) == [(b"a", b"1"), (b"b", b"2")]
        assert engine.applied() == Applied(1, 1)
    small_disk.empty()
    engine.write(large)
    engine.refresh()
    assert [key for key, _ in engine.scan(b"", b"")] == [b"a", b"c"]
    assert engine.applied() == Applied(2, 1)
    engine.close()


def test_reads_work_while_the_environment_is_replaced(tmp_path: Path) -> None:
    """A thread repeatedly doubles the size of the map, while another one reads."""
    engine = LmdbEngine(tmp_path, first_map_bytes=1 << 17)
    engine.write(WriteBatch(Applied(1, 1), {b"%03d" % number: b"constant" for number in range(100)}))
    engine.refresh()
    wrong: list[object] = []
    stop = threading.Event()

    def write() -> None:
        try:
            for number in range(60):
                engine.write(WriteBatch(Applied(2 + number, 1), {b"x%d" % number: b"x" * 60_000}))
        except BaseException as error:
            wrong.append(error)
        stop.set()

    thread = threading.Thread(target=write)
    thread.start()
    scans = 0
    while not stop.is_set():
        if engine.get(b"050") != b"constant":
            wrong.append("get")
        for reverse in (False, True):
            found = []
            for key, value in engine.scan(b"", b"x", reverse=reverse):
                found.append(key)
                if value != b"constant":
                    wrong.append(key)
            expected = [b"%03d" % number for number in range(100)]
            if found != (expected[::-1] if reverse else expected):
                wrong.append(found)
            scans += 1
        if scans % 10 == 0:
            engine.refresh()
    thread.join()
    assert wrong == []
    assert engine._environment.generation >= 4
    engine.close()


def test_damage_is_an_error_and_not_an_endless_loop(tmp_path: Path) -> None:
    engine = LmdbEngine(tmp_path)
    engine.write(WriteBatch(Applied(), {b"k": b"on a page that is lost"}))
    engine.refresh()
    file = StateFile(tmp_path)
    file.zero(file.find(b"on a page that is lost")[0] // PAGE)
    with pytest.raises(Corruption, match="damaged"):
        engine.get(b"k")
    for reverse in (False, True):
        with pytest.raises(Corruption, match="damaged"):
            list(engine.scan(b"", b"", reverse=reverse))
    engine.close()


def test_reading_a_closed_engine_raises(tmp_path: Path) -> None:
    engine = LmdbEngine(tmp_path)
    engine.close()
    with pytest.raises(KvError) as caught:
        engine.get(b"k")
    assert caught.value.fault is Fault.SHUTTING_DOWN


def test_a_full_table_of_readers_only_refuses_further_ones(tmp_path: Path) -> None:
    mark = Applied(12, 3, ConfState(voters=("n1",)), 9)
    with closing(LmdbEngine(tmp_path)) as engine:
        engine.write(WriteBatch(mark, {b"k": b"old"}))
        copy, snapshots = engine.copy(), []
        with suppress(KvError):
            while len(snapshots) < 2000:
                snapshots.append(engine.fixed_state())
        with pytest.raises(KvError, match="too many reads") as caught:
            engine.fixed_state()
        assert caught.value.fault is Fault.OVERLOAD
        engine.write(WriteBatch(mark, {b"k": b"new"}))
        engine.refresh()
        assert engine.get(b"k") == b"new"
        assert {snapshot.get(b"k") for snapshot in snapshots} == {b"old"}
        assert b"old" in copy.read(0, 1 << 20, threading.Event())
        snapshots.pop().close()
        assert engine.fixed_state().get(b"k") == b"new"
