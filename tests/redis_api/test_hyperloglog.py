"""HyperLogLog against a plain list of registers; its bytes are compared with Redis' in tests/conformance."""

from random import Random

import pytest
from hypothesis import given
from hypothesis import strategies as st

from elastickv.redis_api.codecs.hyperloglog import (
    REGISTERS,
    Corrupted,
    HyperLogLog,
    NotAHyperLogLog,
    estimate,
    hashes,
    merged,
    murmur64a,
)

CHANGES = st.lists(
    st.tuples(
        st.one_of(st.integers(0, 40), st.integers(0, REGISTERS - 1)), st.one_of(st.integers(1, 5), st.integers(1, 51))
    ),
    max_size=120,
)


def test_the_hash_is_murmurhash64a() -> None:
    """Values of the reference implementation."""
    assert murmur64a(b"", 0) == 0
    assert murmur64a(b"hello", 0) == 0x1E68D17C457BF117


def test_elements_that_are_hashed_together_have_the_same_hashes() -> None:
    chance = Random(1)
    elements = [chance.randbytes(chance.choice((0, 1, 7, 8, 9, 24, chance.randrange(99)))) for _ in range(1030)]
    elements += [b"\xff" * 17] * 20
    assert hashes(elements) == [murmur64a(element) for element in elements]


@given(CHANGES, st.sampled_from([20, 60, 3000]))
def test_the_sparse_and_the_dense_form_equal_a_list_of_registers(
    changes: list[tuple[int, int]], sparse_bytes: int
) -> None:
    model = [0] * REGISTERS
    sketch, dense = HyperLogLog(), HyperLogLog()
    dense.make_dense()
    for index, value in changes:
        changed = value > model[index]
        model[index] = max(model[index], value)
        assert sketch.raise_register(index, value, sparse_bytes) == changed
        assert dense.raise_register(index, value, sparse_bytes) == changed
        sketch = HyperLogLog.parse(sketch.to_bytes())
        assert len(sketch.to_bytes()) <= sparse_bytes + 3 or not sketch.is_sparse
    assert sketch.registers() == dense.registers() == bytes(model)
    assert HyperLogLog.parse(dense.to_bytes()).registers() == bytes(model)
    assert sum(length for _, length, _ in sketch.runs()) == REGISTERS or not sketch.is_sparse


def test_large_values_need_the_dense_form() -> None:
    sketch = HyperLogLog()
    sketch.raise_register(5, 32, 3000)
    assert len(sketch.to_bytes()) < 30
    sketch.raise_register(5, 33, 3000)
    assert not sketch.is_sparse
    assert len(sketch.to_bytes()) == 16 + 12288


@pytest.mark.parametrize("count", [0, 1, 100, 1000, 20_000])
def test_estimates_are_near(count: int) -> None:
    sketch = HyperLogLog()
    for number in range(count):
        sketch.add(b"element:%d" % number, 3000)
    sketch.forget_cardinality()
    assert sketch.cached is None
    assert abs(sketch.count() - count) <= max(1, count * 0.03)
    assert sketch.cached == sketch.count()


def test_merged_registers_count_the_union() -> None:
    one, other = HyperLogLog(), HyperLogLog()
    for number in range(3000):
        one.add(b"%d" % number, 3000)
        other.add(b"%d" % (number + 1500), 3000)
    assert abs(estimate(merged([one, other])) - 4500) < 150
    assert estimate(merged([])) == 0


def test_each_register_of_the_union_is_the_largest() -> None:
    chance = Random(1)
    several, sketches = [], []
    for values in (0, 1, 2, 30, 31), (0, 15, 16, 31), (0, 1, 32, 50, 63), (0, 3, 31), (0, 33, 62):
        several.append(bytes(chance.choices(values, k=REGISTERS)))
        sketches.append(HyperLogLog())
        sketches[-1].raise_registers(several[-1], 0)
        assert merged(sketches) == bytes(map(max, zip(*several, strict=True)))
    for sketch in sketches[0], HyperLogLog():
        merged([sketch])
        sketch.raise_register(5, 32, 3000)
        assert merged([sketch])[5] == 32


@pytest.mark.parametrize("stored", [b"", b"HYLL", b"HYLX" + bytes(14), b"HYLL\x02" + bytes(20), b"HYLL" + bytes(12)])
def test_other_strings(stored: bytes) -> None:
    with pytest.raises(NotAHyperLogLog):
        HyperLogLog.parse(stored)


@pytest.mark.parametrize("runs", [b"", b"\x00", b"\x7f", b"\x7f\xff\x00", b"\x7f\xff\x40", b"\x80"])
def test_damage(runs: bytes) -> None:
    sketch = HyperLogLog.parse(b"HYLL\x01" + bytes(11) + runs)
    assert sketch.to_bytes().endswith(runs)
    with pytest.raises(Corrupted):
        sketch.registers()


def test_half_a_run_of_zeros_at_the_end_reads_as_if_a_zero_byte_came_next() -> None:
    sketch = HyperLogLog.parse(b"HYLL\x01" + bytes(11) + b"\x7f\xfe\x40")
    assert sketch.registers() == bytes(16384)
    assert sketch.runs() == [(0, 16383, 2), (0, 1, 2)]


@pytest.mark.parametrize("parsed", [False, True])
def test_tiny_sketches_are_merged_like_others_without_being_expanded(parsed: bool) -> None:
    rng = Random(parsed)
    sketches = []
    for count in (0, 1, 5, 10, 400):
        sketch = HyperLogLog()
        for _ in range(count):
            sketch.raise_register(rng.choice([0, 1, 2, 3, 70, 16383, rng.randrange(16384)]), rng.randint(1, 3), 3000)
        sketches.append(HyperLogLog.parse(sketch.to_bytes()) if parsed else sketch)
    assert merged(sketches) == bytes(map(max, *(one.registers() for one in sketches)))
    assert [bool(one.kept_bytes) for one in sketches] == [False] * 4 + [True]
    stored = sketches[2].to_bytes()
    for damaged in (stored[:-1], stored + b"\x80", stored + b"\x40"):
        with pytest.raises(Corrupted):
            merged([HyperLogLog.parse(damaged)])
