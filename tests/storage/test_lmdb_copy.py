"""Copies of the state that are read from a pipe, and the replacement of its file."""

import threading
from pathlib import Path
from random import Random

import pytest

from elastickv.errors import Fault, KvError
from elastickv.storage.engine import Applied, WriteBatch
from elastickv.storage.state.lmdb_engine import LmdbEngine
from tests.kit.small_disk import SmallDisk

GO = threading.Event()
ALL = 1 << 25


def write(engine: LmdbEngine, index: int) -> dict[bytes, bytes]:
    """Replace and delete keys, so that pages have gaps. There are more than LMDB's two buffers for a copy hold."""
    random = Random(index)
    sizes = {b"%d" % random.randrange(3000): random.choice([0, 10, 300, 9000]) for _ in range(2000)}
    engine.write(WriteBatch(Applied(index, 1), {key: random.randbytes(size) or None for key, size in sizes.items()}))
    engine.refresh()
    return dict(engine.scan(b"", b""))


def test_a_copy_has_the_same_bytes_each_time_while_the_state_changes(tmp_path: Path) -> None:
    engine = LmdbEngine(tmp_path / "state")
    write(engine, 1)
    pairs = write(engine, 2)
    copy = engine.copy()
    write(engine, 3)
    whole = copy.read(0, ALL, GO)
    assert len(whole) > 4 << 20
    assert copy.read(3 << 20, 100, GO) == whole[3 << 20 :][:100]
    write(engine, 4)
    assert copy.read(5, ALL, GO) == whole[5:]
    assert copy.read(ALL, 1, GO) == b""
    engine.close()
    (tmp_path / "data.mdb").write_bytes(whole)
    other = LmdbEngine(tmp_path)
    assert (other.applied(), dict(other.scan(b"", b""))) == (Applied(2, 1), pairs)
    other.close()


@pytest.mark.parametrize("end", [LmdbEngine.close, LmdbEngine.compact])
def test_a_copy_that_nobody_reads_does_not_hold_up_the_engine(tmp_path: Path, end) -> None:
    engine = LmdbEngine(tmp_path)
    write(engine, 1)
    threads = set(threading.enumerate())
    copy = engine.copy()
    copy.read(0, 1, GO)
    end(engine)
    assert set(threading.enumerate()) <= threads
    with pytest.raises(KvError, match="closed or replaced"):
        copy.read(1, 1, GO)
    engine.close()


def test_compacting_that_is_stopped_or_does_not_fit_changes_nothing(small_disk: SmallDisk) -> None:
    engine = LmdbEngine(small_disk.path / "state")
    engine.write(WriteBatch(Applied(1, 1), {b"k": b"x" * (1 << 20)}))
    stop = threading.Event()
    stop.set()
    with pytest.raises(KvError, match="stopped"):
        engine.compact(stop)
    small_disk.fill(leave_bytes=256 << 10)
    with pytest.raises(KvError) as caught:
        engine.compact()
    assert caught.value.fault is Fault.DISK_FULL
    assert small_disk.free_bytes() == 256 << 10
    engine.write(WriteBatch(Applied(2, 1), {b"l": b"y"}))
    engine.refresh()
    assert dict(engine.scan(b"", b"")) == {b"k": b"x" * (1 << 20), b"l": b"y"}
    engine.close()
