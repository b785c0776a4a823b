"""Records get checksums in steps, and no read returns a record whose checksum is wrong."""

from contextlib import closing

import pytest

from elastickv.storage.codec import DamagedState
from elastickv.storage.engine import Applied, WriteBatch
from elastickv.storage.state.lmdb_engine import LmdbEngine
from tests.kit.thresholds import thresholds


def test_older_records_get_checksums_between_writes_and_restarts(tmp_path):
    data = {b"key %d" % number: b"v" * number for number in range(10)}
    with closing(LmdbEngine(tmp_path)) as engine:
        engine.write(WriteBatch(Applied(), dict(data), format_version=2, adds_checksums=True))
    for step in range(4):
        with closing(LmdbEngine(tmp_path)) as engine, thresholds(checksum_step_records=3):
            assert engine.lacks_checksums
            before, puts = engine.fixed_state(), dict.fromkeys([b"key 1", b"key 6"], b"%d" % step)
            engine.write(WriteBatch(Applied(), puts, format_version=3, adds_checksums=True))
            assert dict(before.everything()) == dict(engine.scan(b"", b"")) == data
            engine.refresh()
            data |= puts
            assert {key: engine.get(key) for key in data} == dict(engine.scan(b"", b"", reverse=True)) == data
    assert not engine.lacks_checksums


@pytest.mark.parametrize(("format_version", "lacks"), [(2, True), (3, False)])
def test_a_new_state_lacks_no_checksums_until_it_has_records_without(tmp_path, format_version, lacks):
    with closing(LmdbEngine(tmp_path)) as engine:
        assert not engine.lacks_checksums
        engine.write(WriteBatch(Applied(), {b"key": b"value"}, format_version=format_version))
        engine.refresh()
        assert engine.lacks_checksums is lacks


def test_every_kind_of_read_reports_a_flipped_bit(tmp_path):
    with closing(LmdbEngine(tmp_path)) as engine:
        engine.write(WriteBatch(Applied(), {b"balance": b"1000735019"}, format_version=3))
    file, reasons = tmp_path / "data.mdb", []
    file.write_bytes(file.read_bytes().replace(b"1000735019", b"9000735019"))
    with closing(LmdbEngine(tmp_path, on_damage=reasons.append)) as engine:
        for reader in (engine, engine.fixed_state()):
            with pytest.raises(DamagedState):
                reader.get(b"balance")
            for reverse in (False, True):
                with pytest.raises(DamagedState):
                    list(reader.scan(b"", b"", reverse=reverse))
    assert len(reasons) == 6


def test_the_neighbours_of_a_gap_are_tested_once_and_hide_no_new_record(tmp_path):
    with closing(LmdbEngine(tmp_path)) as engine:
        engine.write(WriteBatch(Applied(), {b"a": b"1000735019", b"m": b"", b"z": b""}, format_version=3))
        engine.refresh()
        assert engine.get(b"b") is None
        engine.write(WriteBatch(Applied(), {b"c": b"new"}, format_version=3))
        engine.refresh()
        assert [engine.get(key) for key in (b"d", b"c", b"b")] == [None, b"new", None]
        file = tmp_path / "data.mdb"
        with file.open("r+b") as opened:
            opened.write(file.read_bytes().replace(b"1000735019", b"9000735019"))
        assert engine.get(b"bb") is None  # the gap was sound in this transaction
        engine.refresh()
        with pytest.raises(DamagedState):
            engine.get(b"bb")


def test_the_end_of_the_records_is_tested_once_and_hides_no_record(tmp_path):
    with closing(LmdbEngine(tmp_path)) as engine:
        engine.write(WriteBatch(Applied(), {b"a": b"first"}, format_version=3))
        engine.refresh()
        assert [engine.get(key) for key in (b"x", b"c", b"a", b"b")] == [None, None, b"first", None]
        engine.write(WriteBatch(Applied(), {b"c": b"", b"d": b"", b"m": b"1000735019"}, format_version=3))
        engine.refresh()
        assert [engine.get(key) for key in (b"x", b"c", b"m", b"o")] == [None, b"", b"1000735019", None]
        file = tmp_path / "data.mdb"
        with file.open("r+b") as opened:
            opened.write(file.read_bytes().replace(b"1000735019", b"9000735019"))
        assert engine.get(b"p") is None  # the last record was sound in this transaction
        engine.refresh()
        with pytest.raises(DamagedState):
            engine.get(b"p")
