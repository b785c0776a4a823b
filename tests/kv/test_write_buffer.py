"""The write buffer and its engine together have the same data as a dict."""

from random import Random

import pytest

from elastickv.kv.views.layers import ENTRY_OVERHEAD, Puts
from elastickv.kv.views.write_buffer import WriteBuffer
from tests.kit.fakes.engine import DictEngine

KEYS = [b"%03d" % number for number in range(400)]


def add(buffer: WriteBuffer, puts: Puts, since: int = 0, most_keys: int = 50) -> None:
    for _ in buffer.add(puts, since, most_keys):
        pass


def snapshot_of(engine: DictEngine) -> DictEngine:
    snapshot = DictEngine()
    snapshot.data = dict(engine.data)
    return snapshot


def check(buffer: WriteBuffer, engine: DictEngine, model: Puts, rng: Random) -> None:
    pairs = sorted((key, value) for key, value in model.items() if value is not None)
    assert list(buffer.over(engine.scan(b"", b""))) == pairs
    assert [buffer.get(key) for key in KEYS] == [model.get(key) for key in KEYS]
    for low, high in [(b"", b""), rng.sample(KEYS, 2), (rng.choice(KEYS), b"")]:
        inside = [pair for pair in pairs if low <= pair[0] and (not high or pair[0] < high)]
        assert list(buffer.scan(low, high)) == inside
        assert list(buffer.scan(low, high, reverse=True)) == inside[::-1]


@pytest.mark.parametrize("most_keys", [1, 7, 150])
def test_the_buffer_and_its_copies_have_the_data_of_their_moment(most_keys: int) -> None:
    rng = Random(most_keys)
    engine = DictEngine()
    engine.data = dict.fromkeys(rng.sample(KEYS, 200), b"old")
    model: Puts = dict(engine.data)
    buffer = WriteBuffer(engine)
    for step in range(15):
        snapshot, before = snapshot_of(engine), dict(model)
        copy = buffer.copy(snapshot)
        first = rng.randrange(len(KEYS))
        puts: Puts = dict.fromkeys(KEYS[first : first + rng.choice((0, 100))])
        puts |= dict.fromkeys(rng.sample(KEYS, rng.choice((1, 60))), b"v" * step)
        add(buffer, puts, step, most_keys)
        model |= puts
        buffer.join_empty()
        for block in buffer.overlapping([(rng.choice(KEYS), rng.choice(KEYS))]):
            engine.flush(block)
            buffer.remove(block)
        check(buffer, engine, model, rng)
        check(copy, snapshot, before, rng)
        copy.close()
        held = {key: value for block in buffer.blocks for key, value in block.puts.items()}
        assert buffer.size_bytes == sum(len(key) + len(value or b"") + ENTRY_OVERHEAD for key, value in held.items())
        assert sum(block.deleted for block in buffer.blocks) == list(held.values()).count(None)
        assert all(len(block.puts) <= most_keys for block in buffer.blocks)


def test_a_backup_reads_a_block_that_has_many_more_keys_than_the_engine() -> None:
    engine = DictEngine()
    engine.data = {KEYS[0]: b"v"}
    buffer = WriteBuffer(engine)
    add(buffer, dict.fromkeys(KEYS[1:], b"v"), most_keys=len(KEYS))
    assert list(buffer.over(engine.scan(b"", b""))) == [(key, b"v") for key in KEYS]


def test_a_key_is_found_among_deleted_ones_that_scans_jump_over() -> None:
    buffer = WriteBuffer(DictEngine())
    add(buffer, dict.fromkeys(KEYS), most_keys=len(KEYS))
    assert not list(buffer.scan(b"", b""))
    assert buffer.blocks[0].gaps
    add(buffer, {KEYS[300]: b"v"}, most_keys=len(KEYS))
    assert list(buffer.scan(b"", b"")) == [(KEYS[300], b"v")]


def test_a_scan_continues_while_its_blocks_are_written_and_split() -> None:
    engine = DictEngine()
    buffer = WriteBuffer(engine)
    add(buffer, dict.fromkeys(KEYS[::2], b"v"))
    found = []
    for number, (key, _) in enumerate(buffer.scan(b"", b"")):
        found.append(key)
        if number == 20:
            add(buffer, dict.fromkeys(KEYS[1::2], b"later"))
            for block in buffer.overlapping([(b"", b"")]):
                engine.flush(block)
                buffer.remove(block)
            buffer.join_empty()
    assert found == sorted(set(found))
    assert set(KEYS[::2]) <= set(found)


def test_blocks_are_copied_only_while_a_copy_is_open_and_then_freed_in_steps() -> None:
    buffer = WriteBuffer(DictEngine())
    add(buffer, dict.fromkeys(KEYS, b"1"))
    buffer.copy(DictEngine()).close()
    dicts = [block.puts for block in buffer.blocks]
    add(buffer, dict.fromkeys(KEYS, b"2"))
    assert all(block.puts is puts for block, puts in zip(buffer.blocks, dicts, strict=True))
    copy = buffer.copy(DictEngine())
    add(buffer, dict.fromkeys(KEYS, b"3"))
    copy.close()
    assert len(buffer._released) == len(buffer.blocks) > 8
    buffer.free_some()
    assert len(buffer._released) == len(buffer.blocks) - 4
