"""Copies, checks and sorted records that are read in the order of the file. LMDB itself is the judge."""

import os
import threading
from contextlib import closing
from pathlib import Path
from random import Random

import lmdb
import pytest
from lmdb.verify import verify

from elastickv.errors import KvError
from elastickv.long_work import Kind, Work
from elastickv.raft.types import ConfState, Member
from elastickv.runtime.copies.sorted_records import SortedRecords
from elastickv.storage.backup_file import encode_pairs
from elastickv.storage.codec import Corruption, DamagedState
from elastickv.storage.engine import Applied, WriteBatch
from elastickv.storage.io.bulk import BulkReader, BulkThrottle, Scratch
from elastickv.storage.io.sorting import Sorter
from elastickv.storage.pages.arriving import ArrivingFile
from elastickv.storage.pages.checking import check_compact_file
from elastickv.storage.state.fixed_state import LmdbFixedState
from elastickv.storage.state.lmdb_engine import LmdbEngine
from tests.kit.changed_states import SMALL, change
from tests.kit.clusters.damage import KINDS, StateFile
from tests.kit.soak import in_soak
from tests.kit.thresholds import thresholds

GO = threading.Event()
ALL = 1 << 30


def receive(content: bytes, file: Path, rng: Random) -> Applied:
    """Check a copy as its receiver does, which may have seen only its beginning arrive."""
    file.write_bytes(content)
    step, seen = rng.choice([1000, 4096, 1 << 20]), rng.choice([0, len(content), rng.randrange(len(content))])
    with closing(ArrivingFile(file.parent)) as arriving:
        for offset in range(0, seen, step):
            arriving.feed(offset, content[offset : offset + step])
        return check_compact_file(file, GO, Work(Kind.VERIFY), arriving.checked)


def sorted_records(snapshot: LmdbFixedState) -> bytes:
    with closing(SortedRecords(BulkThrottle(GO))) as records:
        with snapshot.tree_in_file() as tree:
            records.read(tree, b"", Work(Kind.BACKUP))
        return b"".join([step.data for step in records.steps([])])


@pytest.mark.parametrize("seed", range(in_soak(16)))
def test_a_copy_and_the_sorted_records_are_what_lmdb_reads(tmp_path: Path, seed: int) -> None:
    rng = Random(seed)
    with closing(LmdbEngine(tmp_path / "state")) as engine, thresholds(**SMALL if seed % 2 else {}):
        records = {}
        for round_number in range(5):
            applied, state = engine.applied(), engine.fixed_state()
            with closing(engine.copy()) as copy, closing(state):
                later = [change(engine, rng, rng.choice([0, 3, 400])) for _ in range(3)][-1]
                copy.check(GO, Work(Kind.VERIFY), tmp_path)
                assert sorted_records(state) == encode_pairs(list(records.items()))
                content = copy.read(0, ALL, GO)
                offset = rng.randrange(len(content))
                assert (copy.size_bytes(GO), copy.read(offset, 5000, GO)) == (len(content), content[offset:][:5000])
            (target := tmp_path / str(round_number)).mkdir()
            assert receive(content, target / "data.mdb", rng) == applied
            assert verify(target) == []
            with closing(LmdbEngine(target)) as other:
                assert dict(other.scan(b"", b"")) == records
                assert len(content) - other.used_bytes() <= 4 * 4096
                change(other, rng)
            assert verify(target) == []
            records = later


def test_the_mark_of_a_large_cluster_is_not_taken_for_a_record(tmp_path: Path) -> None:
    members = tuple(Member(f"n{number}", "host" * 50, "instance") for number in range(12))
    applied = Applied(1, 1, ConfState(("n1",), members=members))
    with closing(LmdbEngine(tmp_path / "state")) as engine:
        engine.write(WriteBatch(applied, {b"key": b"value"}, format_version=3))
        content = engine.copy().read(0, ALL, GO)
    for seed in range(10):
        assert receive(content, tmp_path / "data.mdb", Random(seed)).conf_state.members == members


def test_a_scattered_state_is_read_once_in_large_requests(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    rng, requests, request = Random(1), [], BulkReader._request
    monkeypatch.setattr(BulkReader, "_request", lambda *call: requests.append(call[2]) or request(*call))
    with closing(LmdbEngine(tmp_path)) as engine:
        for index in range(1, 100):
            puts = {rng.randbytes(8): bytes(rng.randrange(1000, 4000)) for _ in range(50)}
            engine.write(WriteBatch(Applied(index, 1), puts, format_version=3))
            engine.refresh()
        pages = engine.used_bytes() // 4096
        with closing(engine.copy()) as copy:
            content = copy.read(0, ALL, GO)
            assert len(content) * 1.1 > sum(requests)
            assert len(requests) < pages / 50
        requests.clear()
        (tmp_path / "copy").write_bytes(content)
        arriving = ArrivingFile(tmp_path)
        arriving.feed(0, content)
        check_compact_file(tmp_path / "copy", GO, Work(Kind.VERIFY), arriving.checked)
        assert len(content) * 1.1 > sum(requests)
        requests.clear()
        with closing(engine.fixed_state()) as state:
            assert sorted_records(state) == encode_pairs(list(engine.scan(b"", b"")))
            assert len(requests) < pages / 50


@pytest.mark.parametrize("kind", KINDS)
def test_no_damage_passes_the_sender_and_the_receiver(tmp_path: Path, kind: str) -> None:
    rng, outcomes = Random(kind), set()
    with closing(LmdbEngine(tmp_path / "state")) as engine:
        records = [change(engine, Random(seed), 60) for seed in (1, 2)][-1]
    file, target = StateFile(tmp_path / "state"), tmp_path / "copy"
    target.mkdir()
    with closing(LmdbEngine(tmp_path / "state")) as engine:
        for _ in range(in_soak(100)):
            file.write(0, file.content)
            with closing(engine.copy()) as copy:
                file.damage(kind, rng)
                try:
                    receive(copy.read(0, ALL, GO), target / "data.mdb", rng)
                except Corruption:
                    outcomes.add("refused")
                    with pytest.raises(DamagedState):  # the sender comes to the same result
                        copy.check(GO, Work(Kind.VERIFY), tmp_path)
                    continue
            assert verify(target) == []
            with closing(LmdbEngine(target)) as other:
                assert dict(other.fixed_state().everything(look_up=True)) == records
        file.write(0, file.content)
    assert outcomes


def test_pages_that_a_new_environment_has_used_again_are_not_taken_for_damage(tmp_path: Path) -> None:
    reasons = []
    with closing(LmdbEngine(tmp_path, on_damage=reasons.append)) as engine, thresholds(**SMALL):
        change(engine, Random(1))

        def read_pages():
            with engine.fixed_state().tree_in_file() as tree:
                yield from tree.records(BulkThrottle(GO), Work(Kind.BACKUP))

        pages = read_pages()
        next(pages)
        engine._environment._replace(1 << 30, fallback=None)
        for seed in range(2, 8):
            change(engine, Random(seed))
        with pytest.raises(KvError, match="enlarged or replaced"):
            list(pages)
    assert not reasons


def test_a_file_of_lmdb_1_is_copied_by_lmdb(tmp_path: Path) -> None:
    lmdb.Environment(str(tmp_path), lib_version=1).close()
    with closing(LmdbEngine(tmp_path)) as engine:
        records = change(engine, Random(1))
        with closing(engine.copy()) as copy:
            assert not copy.is_in_file_order
            assert copy.read(0, ALL, GO)[9000:9100] == copy.read(9000, 100, GO)
        engine.compact()
        engine.refresh()
        assert dict(engine.scan(b"", b"")) == records


@pytest.mark.parametrize("is_shuffled", [False, True])
def test_the_merge_reads_the_blocks_ahead_that_it_needs_next(tmp_path, monkeypatch, is_shuffled):
    pairs = [(b"%05d" % number, bytes(100)) for number in range(5000)]
    added = Random(1).sample(pairs, len(pairs)) if is_shuffled else pairs
    readers, pread = [], os.pread
    monkeypatch.setattr(os, "pread", lambda *place: readers.append(threading.current_thread()) or pread(*place))
    with thresholds(**SMALL), closing(Scratch(tmp_path, BulkThrottle(GO))) as scratch:
        sorter = Sorter(scratch, 500_000)
        for pair in added:
            sorter.add([pair])
        assert list(sorter.sorted()) == pairs
    runs = 20
    assert len(readers) > 20 * runs
    assert readers.count(threading.current_thread()) <= runs
    assert not readers[-1].is_alive()
