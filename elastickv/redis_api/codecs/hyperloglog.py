"""HyperLogLog sketches in the format of Redis, with the same registers and estimates.

    "HYLL"  encoding:1  zeros:3  cardinality:8 (little endian; highest bit: out of date)  registers

There are 2^14 registers of 6 bits. The dense form has all registers, the lowest bits first. The sparse form has runs of
one or two bytes:

    00llllll    l+1 registers that are 0    01llllll llllllll    the same, up to 16384 of them
    1vvvvvll    l+1 registers that are v+1

Estimates: Otmar Ertl, New cardinality estimation algorithms for HyperLogLog sketches, arXiv:1702.01284. Hashes:
MurmurHash64A with Redis' seed. Runs are split and joined in the same steps as in Redis, because these determine the
resulting bytes.
"""

from __future__ import annotations

import math
import re
import struct
from array import array
from base64 import b64decode, b64encode
from bisect import bisect_right
from collections import defaultdict
from collections.abc import Callable, Iterable, Sequence
from functools import cache
from itertools import accumulate
from operator import and_, or_
from typing import Final

from mypy_extensions import mypyc_attr

from elastickv.thresholds import THRESHOLDS

REGISTERS: Final = 1 << 14
MAX_SPARSE_VALUE: Final = 32
HEADER_SIZE: Final = 16
DENSE: Final = 0
SPARSE: Final = 1

_MAGIC: Final = b"HYLL"
_DENSE_BYTES: Final = REGISTERS * 6 // 8
_HASH_BITS: Final = 64 - 14
_ALPHA: Final = 0.721347520444481703680
_SEED: Final = 0xADC83B19
_MULTIPLIER: Final = 0xC6A4A7935BD1E995
_MASK: Final = (1 << 64) - 1
_ALPHABET: Final = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/"
_TO_VALUES: Final = bytes.maketrans(_ALPHABET, bytes(range(64)))
_TO_LETTERS: Final = bytes.maketrans(bytes(range(64)), _ALPHABET)
_LONGEST_ZERO: Final = 64
_LONGEST_VALUE: Final = 4
_JOIN_STEPS: Final = 5
_OUT_OF_DATE: Final = 0x80
_RUN: Final = re.compile(rb"[\x40-\x7f].|.", re.DOTALL)
_NOT_ZERO: Final = re.compile(rb"[^\0]")
_LONG_RUN: Final = re.compile(r"([\x40-\x7f].)", re.DOTALL)
_HIGHEST_BITS: Final = int.from_bytes(b"\x20\x08\x82" * (REGISTERS // 4), "little")
"""A mask with the highest bit of each register in the dense form."""
_BYTES_BETWEEN_PAUSES: Final = 512


@mypyc_attr(native_class=False)
class NotAHyperLogLog(ValueError):
    """The string is not a HyperLogLog sketch."""


@mypyc_attr(native_class=False)
class Corrupted(ValueError):
    """The registers are invalid."""


def murmur64a(data: bytes, seed: int = _SEED, pause: Callable[[], None] = lambda: None) -> int:
    size = len(data)
    whole = size & ~7
    result = (seed ^ size * _MULTIPLIER) & _MASK
    for at in range(0, whole, 8):
        word = int.from_bytes(data[at : at + 8], "little") * _MULTIPLIER & _MASK
        word = (word ^ word >> 47) * _MULTIPLIER & _MASK
        result = (result ^ word) * _MULTIPLIER & _MASK
        if at and not at % _BYTES_BETWEEN_PAUSES:
            pause()
    if size & 7:
        result = (result ^ int.from_bytes(data[whole:], "little")) * _MULTIPLIER & _MASK
    result = (result ^ result >> 47) * _MULTIPLIER & _MASK
    return result ^ result >> 47


def _murmur_together(elements: list[bytes], pause: Callable[[], None]) -> Sequence[int]:
    """`murmur64a` of elements of the same length. Each has 128 bits of one long integer, so that one operation of
    Python computes a step for all of them."""
    size, count = len(elements[0]), len(elements)
    padding = bytes(-size % 8)
    words, words_per_element = array("Q", padding.join(elements) + padding), size + 7 >> 3
    lanes = array("Q", bytes(16 * count))
    ones = int.from_bytes((b"\1" + bytes(15)) * count, "little")
    mask = ones * _MASK
    result = ones * ((_SEED ^ size * _MULTIPLIER) & _MASK)
    for number in range(words_per_element):
        lanes[::2] = words[number::words_per_element]
        word = int.from_bytes(lanes, "little")
        if number < size >> 3:
            word = word * _MULTIPLIER & mask
            word = ((word ^ word >> 47) & mask) * _MULTIPLIER & mask
        result = (result ^ word) * _MULTIPLIER & mask
        pause()
    result = ((result ^ result >> 47) & mask) * _MULTIPLIER & mask
    return struct.unpack(f"<{2 * count}Q", (result ^ result >> 47).to_bytes(16 * count, "little"))[::2]


def hashes(elements: list[bytes], pause: Callable[[], None] = lambda: None) -> list[int]:
    """The hash of each element. `pause` is called regularly, so that it can yield."""
    if len(elements) < THRESHOLDS.fewest_hashed_together:
        return [murmur64a(element, _SEED, pause) for element in elements]
    found: list[int] = []
    for at in range(0, len(elements), THRESHOLDS.hashed_together):
        some = elements[at : at + THRESHOLDS.hashed_together]
        by_length: dict[int, list[bytes]] = defaultdict(list)
        for element in some:
            by_length[len(element)].append(element)
        known: dict[bytes, int] = {}
        for group in by_length.values():
            few = len(group) < THRESHOLDS.fewest_hashed_together
            known.update(zip(group, hashes(group, pause) if few else _murmur_together(group, pause), strict=True))
            pause()
        found += map(known.__getitem__, some)
    return found


class HyperLogLog:
    """A parsed sketch. `to_bytes` returns its stored form."""

    __slots__ = ("_cached", "_dense", "_number", "_rest", "_runs", "_size", "_sparse", "_starts", "_unused")

    def __init__(self) -> None:
        self._cached = bytes(8)
        self._unused = bytes(3)
        self._dense: bytearray | None = None
        """The registers as they are stored, and one more byte; None in the sparse form."""
        self._sparse: bytes | None = b"\x7f\xff"
        """The runs as they are stored. Before they are changed, they are parsed into `_runs`, and this becomes None."""
        self._runs: list[bytes] = []
        self._starts: list[int] = []
        self._size = 0
        """The size of the sparse form in bytes."""
        self._rest = b""
        """The first byte of an incomplete run at the end of a damaged sketch. Redis reads its second byte as 0."""
        self._number: int | None = None
        """The result of `number`, until a register changes."""

    @classmethod
    def parse(cls, stored: bytes) -> HyperLogLog:
        """Parse a stored sketch. Raises NotAHyperLogLog."""
        if len(stored) < HEADER_SIZE or stored[:4] != _MAGIC or stored[4] > SPARSE:
            raise NotAHyperLogLog
        if stored[4] == DENSE and len(stored) != HEADER_SIZE + _DENSE_BYTES:
            raise NotAHyperLogLog
        sketch = cls()
        sketch._unused, sketch._cached = stored[5:8], stored[8:16]
        if stored[4] == DENSE:
            sketch._dense = bytearray(stored[HEADER_SIZE:] + b"\0")
        else:
            sketch._sparse = stored[HEADER_SIZE:]
        return sketch

    def _parse_runs(self) -> None:
        if self._sparse is not None:
            runs: list[bytes] = _RUN.findall(self._sparse)
            if runs and len(runs[-1]) == 1 and runs[-1][0] >> 6 == 1:
                self._rest = runs.pop()
            self._runs, self._starts = runs, list(accumulate(map(_length, runs), initial=0))[:-1]
            self._size, self._sparse = HEADER_SIZE + len(self._sparse), None

    def _stored_runs(self) -> bytes:
        return b"".join((*self._runs, self._rest)) if self._sparse is None else self._sparse

    def to_bytes(self) -> bytes:
        if self._dense is not None:
            return b"%b\0%b%b%b" % (_MAGIC, self._unused, self._cached, bytes(self._dense[:-1]))
        return b"%b\1%b%b%b" % (_MAGIC, self._unused, self._cached, self._stored_runs())

    @property
    def is_sparse(self) -> bool:
        return self._dense is None

    @property
    def is_tiny(self) -> bool:
        size = self._size - HEADER_SIZE if self._sparse is None else len(self._sparse)
        return self.is_sparse and size < THRESHOLDS.few_sketch_bytes

    def registers(self) -> bytes:
        """All registers, one byte each. Like all methods that read registers, this raises Corrupted. As in Redis, a
        damaged sketch is an error only when that matters."""
        return _expand(self._stored_runs()) if self._dense is None else _unpack(bytes(self._dense[:-1]))

    def number(self) -> int:
        """The dense form as one integer, with the highest bit of each register set. 0 if a value needs this bit."""
        if self._number is None:
            dense = int.from_bytes(_pack(self.registers()) if self._dense is None else self._dense, "little")
            self._number = 0 if and_(dense, _HIGHEST_BITS) else or_(dense, _HIGHEST_BITS)
        return self._number

    @property
    def kept_bytes(self) -> int:
        """The memory for the result of `number`."""
        return 0 if self._number is None else _DENSE_BYTES

    def runs(self) -> list[tuple[int, int, int]]:
        """The runs of the sparse form: (value, length, size in bytes)."""
        self._parse_runs()
        runs = [*self._runs, self._rest + b"\0"] if self._rest else self._runs
        return [(_value(run), _length(run), len(run)) for run in runs]

    # changing

    def add(self, element: bytes, sparse_bytes: int) -> bool:
        """Add an element. Returns whether a register changed. A sketch larger than `sparse_bytes` becomes dense."""
        return self.add_hash(murmur64a(element), sparse_bytes)

    def add_hash(self, hashed: int, sparse_bytes: int) -> bool:
        """`add` for one of `hashes`. Its low bits are the register, and the zeros above them determine the value."""
        above = hashed >> 14 | 1 << _HASH_BITS
        return self.raise_register(hashed & REGISTERS - 1, (above & -above).bit_length(), sparse_bytes)

    def raise_register(self, index: int, value: int, sparse_bytes: int) -> bool:
        self._number = None
        if self._dense is None:
            if value <= MAX_SPARSE_VALUE:
                changed = self._raise_sparse(index, value, sparse_bytes)
                if changed is not None:
                    return changed
            self.make_dense()
        dense = self._dense
        assert dense is not None
        at, shift = 6 * index >> 3, 6 * index & 7
        both = dense[at] | dense[at + 1] << 8
        held = both >> shift & 63
        if held >= value:
            return False
        both += value - held << shift
        dense[at], dense[at + 1] = both & 0xFF, both >> 8
        return True

    def raise_registers(self, registers: bytes, sparse_bytes: int) -> None:
        """Raise all registers to these values, none of which may be lower than the present one."""
        for found in _NOT_ZERO.finditer(registers):
            if self._dense is not None:
                break
            self.raise_register(found.start(), found[0][0], sparse_bytes)
        if self._dense is not None:
            self._dense[:-1], self._number = _pack(registers), None

    def make_dense(self) -> None:
        if self._dense is None:
            self._dense = bytearray(_pack(self.registers()) + b"\0")

    def _raise_sparse(self, index: int, value: int, sparse_bytes: int) -> bool | None:
        """Raise a register in the sparse form. None, without a change, when the sketch would become too large."""
        self._parse_runs()
        runs, starts = self._runs, self._starts
        if not runs:
            raise Corrupted
        at = bisect_right(starts, index) - 1
        run, first = runs[at], starts[at]
        held, length = _value(run), _length(run)
        if index >= first + length:
            raise Corrupted
        if held >= value:
            return False
        new = [_run(value, 1)]
        new_starts = [index]
        if index > first:
            new.insert(0, _run(held, index - first))
            new_starts.insert(0, first)
        if index < first + length - 1:
            new.append(_run(held, first + length - 1 - index))
            new_starts.append(index + 1)
        growth = sum(map(len, new)) - len(run)
        if growth > 0 and length > 1 and self._size + growth > sparse_bytes:
            return None
        runs[at : at + 1] = new
        starts[at : at + 1] = new_starts
        self._size += growth
        self._join(max(at - 1, 0))
        return True

    def _join(self, at: int) -> None:
        """Join adjacent runs with the same value, in a few steps from run `at` on."""
        runs, starts = self._runs, self._starts
        for _ in range(_JOIN_STEPS):
            if at >= len(runs):
                return
            run = runs[at]
            following = runs[at + 1] if at + 1 < len(runs) else b"\0"
            length = (run[0] & 3) + (following[0] & 3) + 2
            if run[0] & 0x80 and (run[0] ^ following[0]) & 0xFC == 0 and length <= _LONGEST_VALUE:
                runs[at : at + 2] = [_run(_value(run), length)]
                del starts[at + 1]
                self._size -= 1
            else:
                at += 1

    # counting

    def forget_cardinality(self) -> None:
        """Mark the cached cardinality as out of date."""
        self._cached = self._cached[:7] + bytes((self._cached[7] | _OUT_OF_DATE,))

    @property
    def cached(self) -> int | None:
        return None if self._cached[7] & _OUT_OF_DATE else int.from_bytes(self._cached, "little")

    def count(self) -> int:
        """The estimated cardinality, which is then cached in the sketch."""
        found = self.cached
        if found is None:
            found = estimate(self.registers())
            self._cached = found.to_bytes(8, "little")
        return found


def _value(run: bytes) -> int:
    return (run[0] >> 2 & 31) + 1 if run[0] & 0x80 else 0


@cache  # there are about 16,000 different runs, and a look-up is much faster than a call
def _length(run: bytes) -> int:
    if run[0] & 0x80:
        return (run[0] & 3) + 1
    return (run[0] & 0x3F) + 1 if len(run) == 1 else ((run[0] & 0x3F) << 8 | run[1]) + 1


def _run(value: int, length: int) -> bytes:
    if value:
        return bytes((0x80 | value - 1 << 2 | length - 1,))
    if length <= _LONGEST_ZERO:
        return bytes((length - 1,))
    return bytes((0x40 | length - 1 >> 8, length - 1 & 0xFF))


_EXPANDED: Final = [chr(_value(run)) * _length(run) for run in [bytes((byte,)) for byte in range(256)]]


def _expand(runs: bytes) -> bytes:
    """Convert the sparse form to one byte for each register. `str.translate` does it for all runs of one byte."""
    parts = _LONG_RUN.split(runs.decode("latin-1"))
    if "\x40" <= parts[-1][-1:] <= "\x7f":
        parts[-1:] = parts[-1][:-1], parts[-1][-1] + "\0", ""
    short = [part.translate(_EXPANDED) for part in parts[::2]]
    zeros = [(ord(part[0]) - 0x40 << 8 | ord(part[1])) + 1 for part in parts[1::2]]
    if sum(map(len, short)) + sum(zeros) != REGISTERS:
        raise Corrupted
    parts[::2], parts[1::2] = short, ["\0" * length for length in zeros]
    return "".join(parts).encode("latin-1")


def _unpack(packed: bytes) -> bytes:
    """Convert 6-bit registers to bytes. Base64 does this conversion, in reverse order."""
    return b64encode(packed[::-1]).translate(_TO_VALUES)[::-1]


def _pack(registers: bytes) -> bytes:
    return b64decode(registers[::-1].translate(_TO_LETTERS))[::-1]


def merged(sketches: Iterable[HyperLogLog]) -> bytes:
    """The largest value of each register."""
    # Compiled, the operators & and | take four times as long for such large numbers as `and_` and `or_`.
    largest = 0
    high = b""
    single: dict[int, int] = {}
    for sketch in sketches:
        if sketch.is_tiny:
            _raise_single(single, sketch._stored_runs())
            continue
        other = sketch.number()
        if not other:  # one element in two billion has a value above 31
            high = bytes(map(max, high or bytes(REGISTERS), sketch.registers()))
            continue
        # Subtract all registers at once. The highest bit of each stays set where the difference is not negative.
        differences = other - largest
        kept = and_(differences, _HIGHEST_BITS)
        largest += and_(differences, kept - (kept >> 5))
    low = bytearray(_unpack(largest.to_bytes(_DENSE_BYTES, "little")))
    for index, value in single.items():
        low[index] = max(low[index], value)
    return bytes(map(max, low, high)) if high else bytes(low)


def _raise_single(registers: dict[int, int], runs: bytes) -> None:
    """Raise the registers, by their indexes, to those of a sparse form."""
    index = at = 0
    while at < len(runs):
        first = runs[at]
        at += 1
        if first & 0x80:
            for _ in range((first & 3) + 1):
                registers[index] = max(registers.get(index, 0), (first >> 2 & 31) + 1)
                index += 1
        elif first & 0x40:
            index += ((first & 0x3F) << 8 | (runs[at] if at < len(runs) else 0)) + 1
            at += 1
        else:
            index += first + 1
    if index != REGISTERS:
        raise Corrupted


def estimate(registers: bytes) -> int:
    """Estimate the number of distinct elements."""
    histogram = [0] * (_HASH_BITS + 2)
    left = REGISTERS
    for value in range(_HASH_BITS + 2):
        histogram[value] = registers.count(value)
        left -= histogram[value]
        if not left:
            break
    total = float(REGISTERS)
    z = total * _tau((total - histogram[_HASH_BITS + 1]) / total)
    for value in range(_HASH_BITS, 0, -1):
        z += histogram[value]
        z *= 0.5
    z += total * _sigma(histogram[0] / total)
    return math.floor(_ALPHA * total * total / z + 0.5)


def _sigma(x: float) -> float:
    if x == 1.0:
        return math.inf
    y, z = 1.0, x
    while True:
        x *= x
        before = z
        z += x * y
        y += y
        if before == z:
            return z


def _tau(x: float) -> float:
    if x in (0.0, 1.0):
        return 0.0
    y, z = 1.0, 1 - x
    while True:
        x = math.sqrt(x)
        before = z
        y *= 0.5
        z -= (1 - x) ** 2 * y
        if before == z:
            return z / 3
