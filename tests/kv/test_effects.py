"""The encoding of log entries."""

from types import SimpleNamespace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from elastickv.kv.replication.effects import Effects, EffectsEncoder, decode, encode
from elastickv.kv.views.batch import Batch
from elastickv.kv.views.layers import Layer, Puts
from tests.kit.thresholds import thresholds

KEYS = st.binary(min_size=1, max_size=8)


@given(
    st.dictionaries(KEYS, st.one_of(st.none(), st.binary(max_size=8))),
    st.lists(st.tuples(KEYS, st.one_of(KEYS, st.just(b"")))),
    st.integers(0, 2**64 - 1),
)
def test_a_decoded_entry_equals_the_batch(
    puts: dict[bytes, bytes | None], ranges: list[tuple[bytes, bytes]], timestamp: int
) -> None:
    layer = Layer()
    layer.puts.update(puts)
    layer.ranges.extend(ranges)
    data = encode(layer, timestamp)
    assert data, "empty data is the leader's no-op"
    effects = decode(data)
    assert effects.puts == puts
    assert effects.timestamp == timestamp
    assert effects.ranges == [(start, end) for start, end in ranges if not end or start < end]


@given(
    st.dictionaries(KEYS, st.one_of(st.none(), st.binary(max_size=8), st.sampled_from([127, 128, 16384]).map(bytes))),
    st.lists(st.tuples(KEYS, st.just(b""))),
    st.integers(100, 1000),
)
def test_steps_encode_the_same_effects(puts: Puts, ranges: list[tuple[bytes, bytes]], step_bytes: int) -> None:
    batch = Batch()
    batch.puts, batch.ranges, batch.timestamp = puts, ranges, 7
    batch.receipts = {"follower": SimpleNamespace(origin=b"origin", encode=lambda: b"receipt")}
    encoding, steps = EffectsEncoder(batch, step_bytes), 1
    while not (data := encoding.step()):
        steps += 1
    assert decode(data) == Effects(puts, ranges, 7, {b"origin": b"receipt"})
    assert steps >= len(data) / step_bytes


def test_an_empty_batch_is_not_the_no_op_and_changes_nothing() -> None:
    effects = decode(encode(Layer()))
    assert effects.puts == {}
    assert effects.ranges == []


def test_invalid_data_is_refused() -> None:
    with pytest.raises(ValueError, match="not an effects record"):
        decode(b"\xff\xff\xff")


@pytest.mark.parametrize("field_bytes", [1, 40, 1000])
def test_a_large_entry_is_decoded_like_a_small_one_also_when_it_is_damaged(field_bytes):
    def outcome(data):
        try:
            return decode(data)
        except ValueError:
            return "invalid"

    layer = Layer()
    layer.puts = {b"key%d" % size: b"v" * size for size in (0, 1, 127, 128, 300)} | {b"deleted": None}
    entry = encode(layer, 7)
    entries = [entry[:end] for end in range(len(entry) + 1)]
    entries += [entry[:at] + b"\xff" + entry[at + 1 :] for at in range(len(entry))]
    expected = list(map(outcome, entries))
    with thresholds(step_bytes=16, taken_field_bytes=field_bytes):
        assert list(map(outcome, entries)) == expected
