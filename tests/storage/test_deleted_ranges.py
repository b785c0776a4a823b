"""A deleted range leaves the file in steps, and no reader sees its records meanwhile."""

import os
import threading
from contextlib import closing
from random import Random
from unittest.mock import patch

import pytest

from elastickv.long_work import Kind, Work
from elastickv.raft.types import ConfState
from elastickv.storage.deleted_ranges import DeletedRanges
from elastickv.storage.engine import Applied, ErasingStep, WriteBatch
from elastickv.storage.io.bulk import BulkThrottle
from elastickv.storage.state.lmdb_engine import LmdbEngine
from elastickv.storage.state.rescue import Rescue
from elastickv.thresholds import THRESHOLDS
from tests.kit.clusters.machines import drop_from_cache

KEYS = [b"%03d" % number for number in range(200)]
MARK = Applied(1, 1, ConfState(format_version=7))


def filled(directory, keys=KEYS, size=10, mark=MARK):
    engine = LmdbEngine(directory, compresses=False)
    engine.write(WriteBatch(mark, dict.fromkeys(keys, bytes(size))))
    engine.refresh()
    return closing(engine)


def erase(engine, records, *ranges):
    left = engine.write(WriteBatch(engine.applied(), ranges=list(ranges), erasing=ErasingStep(records)))
    engine.refresh()
    return left


def stored(engine):
    return engine._records.transaction.stat(engine._environment.handle(b"data"))["entries"]


def some_range(rng):
    start, end = sorted(rng.sample(KEYS, 2))
    return rng.choice([(start, end)] * 8 + [(start, b""), (b"", end), (start, start + b"\0"), (end, start)])


def is_in(key, bounds):
    return bounds[0] <= key and (not bounds[1] or key < bounds[1])


@pytest.mark.parametrize("seed", range(20))
def test_the_ranges_are_a_set_of_keys(seed):
    rng = Random(seed)
    ranges, written = [some_range(rng) for _ in range(seed % 5)], rng.sample(KEYS, 20)
    deleted = DeletedRanges(ranges).without(written)
    expected = {key for key in KEYS if key not in written and any(is_in(key, bounds) for bounds in ranges)}
    assert set(filter(deleted.has, KEYS)) == expected
    for wanted in [some_range(rng) for _ in range(20)]:
        inside = [key for key in KEYS if is_in(key, wanted)]
        outside = [key for part in deleted.outside(*wanted) for key in KEYS if is_in(key, part)]
        assert outside == [key for key in inside if key not in expected]
        assert deleted.overlaps(*wanted) or not expected.intersection(inside)


@pytest.mark.parametrize("seed", range(10))
def test_all_readers_see_the_deletions_as_complete(tmp_path, seed):
    rng, model, steps_with_ranges = Random(seed), dict.fromkeys(KEYS, bytes(10)), 0
    with filled(tmp_path):
        pass
    for _ in range(15):
        with closing(LmdbEngine(tmp_path)) as engine:
            bounds = some_range(rng)
            assert erase(engine, rng.choice([1, 5, 40]), bounds) == []
            puts = {key: rng.choice([None, rng.randbytes(3), rng.randbytes(3)]) for key in rng.sample(KEYS, 30)}
            engine.write(WriteBatch(MARK, puts, erasing=rng.choice([None, ErasingStep(2)])))
            engine.refresh()
            kept = {key: value for key, value in model.items() if not is_in(key, bounds)}
            model = {key: value for key, value in sorted((kept | puts).items()) if value is not None}
            steps_with_ranges += stored(engine) > len(model)

            assert [engine.get(key) for key in KEYS] == [model.get(key) for key in KEYS]
            wanted = some_range(rng)
            pairs = [pair for pair in model.items() if is_in(pair[0], wanted)]
            assert list(engine.scan(*wanted)) == pairs
            assert list(engine.scan(*wanted, reverse=True)) == pairs[::-1]
            with closing(engine.fixed_state()) as snapshot, snapshot.tree_in_file() as tree:
                assert list(snapshot.everything(look_up=True)) == list(model.items())
                in_file = tree.records(BulkThrottle(threading.Event()), Work(Kind.VERIFY))
                assert sorted(pair for pairs in in_file for pair in pairs) == list(model.items())
            with closing(engine.copy()) as copy:
                copy.check(threading.Event(), Work(Kind.VERIFY), tmp_path)
        with closing(Rescue(tmp_path)) as rescue:
            assert list(rescue.records()) == list(model.items())
            assert (rescue.applied, rescue.record_count - rescue.skipped) == (MARK, len(model))
    assert steps_with_ranges > 5
    with closing(LmdbEngine(tmp_path)) as engine:
        while engine.deleted.count:
            erase(engine, 7)
        assert (dict(engine.scan(b"", b"")), stored(engine)) == (model, len(model))


def test_a_step_ends_with_its_records_or_with_its_time(tmp_path):
    with filled(tmp_path) as engine:
        erase(engine, 30, (b"", b""))
        assert stored(engine) == 170
        engine.write(WriteBatch(MARK, erasing=ErasingStep(1000, is_over=lambda: True)))
        engine.refresh()
        assert stored(engine) == 154


def test_small_ranges_do_not_wait_for_a_large_one(tmp_path):
    with filled(tmp_path) as engine:
        erase(engine, 10, (b"000", b"150"), (b"160", b"162"), (b"170", b"172"))
        erase(engine, 10)
        assert [end for _, end in engine.deleted.ranges()] == [b"150"]


@pytest.mark.parametrize("first_records", [150, 20_000])
def test_a_range_too_many_is_finished_in_few_steps(tmp_path, first_records):
    sizes = [first_records, *[150] * THRESHOLDS.deleted_ranges]
    keys = [b"%04d-%05d" % (at, number) for at, size in enumerate(sizes) for number in range(size)]
    with filled(tmp_path, keys, size=1) as engine:
        erase(engine, 64, *((b"%04d-" % at, b"%04d." % at) for at in range(len(sizes))))
        assert engine.must_erase
        for _ in range(6):
            erase(engine, 64)
        assert not engine.must_erase


def test_a_state_of_an_earlier_format_notes_no_range_so_that_the_earlier_release_can_open_it(tmp_path):
    with filled(tmp_path, mark=Applied(1, 1, ConfState(format_version=6))) as engine:
        assert erase(engine, 30, (b"010", b"100")) == [(b"040", b"100")]
        assert (engine.deleted.count, engine.get(b"040")) == (0, bytes(10))


@pytest.mark.parametrize("counted_bound", [b"050", b"100"])
def test_the_census_counts_what_the_steps_remove(tmp_path, counted_bound):
    with filled(tmp_path) as engine:
        engine.count_records(b"", counted_bound)
        erase(engine, 10, (b"020", b"080"))
        while engine.deleted.count:
            erase(engine, 10)
        assert engine._census.records == int(counted_bound) - (30 if counted_bound == b"050" else 60)
        engine.count_records(counted_bound, b"")


def test_the_census_does_not_read_a_deleted_range(tmp_path):
    with filled(tmp_path) as engine:
        erase(engine, 1, (b"020", b"080"))
        engine.count_records(b"", b"100")
        assert engine._census is None


def requested_bytes(work):
    with patch("os.posix_fadvise") as advise:
        work()
    return sum(call.args[2] for call in advise.call_args_list if call.args[3] == os.POSIX_FADV_WILLNEED)


@pytest.mark.parametrize(("count", "size", "share"), [(20_000, 1000, 1), (500, 100_000, 1 / 25)])
def test_the_pages_of_the_range_are_requested_ahead_and_no_others(tmp_path, count, size, share):
    keys = [b"%06d" % number for number in range(count)]
    with filled(tmp_path, keys, size) as engine:
        range_bytes = share * engine.used_bytes() / 2
        requested = requested_bytes(lambda: erase(engine, count, (keys[count // 4], keys[count * 3 // 4])))
        assert requested == pytest.approx(range_bytes, rel=0.2)


def test_no_reader_loads_the_pages_of_a_deleted_range(tmp_path):
    keys = [b"%06d" % number for number in range(20_000)]
    with filled(tmp_path, keys, 1000) as engine:
        erase(engine, 1, (keys[10], keys[-10]))
        with closing(engine.fixed_state()) as snapshot:
            assert requested_bytes(lambda: list(snapshot.everything())) < 100_000
    drop_from_cache(tmp_path / "data.mdb")
    with closing(LmdbEngine(tmp_path)) as engine:
        finder, loaded = engine.cold_pages(), 0
        assert finder.of_key(keys[5000]) == []
        while extents := finder.of_range(b"", b"", False, 128)[0]:
            for extent in extents:
                extent.file.load(extent.offset, extent.size)
            loaded += len(extents)
        assert loaded < 20
        assert finder.of_key(keys[-1]) == []
