"""The count of the records stays right, whatever is written between its ranges."""

import random
from contextlib import closing

import pytest

from elastickv.storage.codec import DamagedState
from elastickv.storage.engine import Applied, WriteBatch
from elastickv.storage.state.lmdb_engine import LmdbEngine

KEYS = [b"%03d" % number for number in range(100)]


def change(engine: LmdbEngine, rng: random.Random) -> None:
    puts = {key: rng.choice([None, b"a", b"b"]) for key in rng.sample(KEYS, 30)}
    start, end = sorted(rng.sample(KEYS, 2))
    ranges = rng.choice([[], [], [(start, end)], [(start, b"")], [(b"", end)], [(b"", b"")]])
    engine.write(WriteBatch(Applied(1, 1), puts, ranges, format_version=6))


@pytest.mark.parametrize("seed", range(10))
@pytest.mark.parametrize("error", [0, 1])
def test_only_a_wrong_number_is_damage(tmp_path, seed, error):
    rng = random.Random(seed)
    with closing(LmdbEngine(tmp_path)) as engine:
        start = b""
        for end in sorted(rng.sample(KEYS, 5)):
            for _ in range(rng.choice([1, 1, 2])):  # the leader may repeat a range
                change(engine, rng)
                engine.count_records(start, end)
            start = end
        change(engine, rng)
        engine._census.records -= error
        if error:
            with pytest.raises(DamagedState, match="a wrong number of records"):
                engine.count_records(start, b"")
        else:
            engine.count_records(start, b"")


@pytest.mark.parametrize("event", ["a skipped range", "another file"])
def test_a_census_that_cannot_be_right_reports_nothing(tmp_path, event):
    with closing(LmdbEngine(tmp_path)) as engine:
        engine.write(WriteBatch(Applied(1, 1), dict.fromkeys(KEYS, b"a")))
        engine.count_records(b"", KEYS[50])
        if event == "another file":
            engine.replace_with(WriteBatch(Applied(1, 1), dict.fromkeys(KEYS[40:70], b"a")))
        engine.count_records(KEYS[50 if event == "another file" else 60], KEYS[80])
        assert engine._census is None
        engine.count_records(KEYS[80], b"")
