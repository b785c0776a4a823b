"""Bit operations on strings. Bit 0 is the highest bit of the first byte.

Counting, searching and combining are done in C by `bitarray`, on the bytes of the string without a copy.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import reduce
from operator import and_, or_, xor
from typing import Final, Protocol

from bitarray import bitarray

Bytes = bytes | bytearray | memoryview


class Readable(Protocol):
    def __getitem__(self, where: slice, /) -> Bytes: ...


class Writable(Readable, Protocol):
    def __setitem__(self, where: slice, data: bytes, /) -> None: ...


def _bits(data: Bytes) -> bitarray:
    return bitarray(buffer=data, endian="big")


def count(data: Bytes, first: int, last: int) -> int:
    """Count the ones from bit `first` to `last`, both included, as far as they exist."""
    return _bits(data).count(1, first, last + 1)


def find(data: Bytes, bit: int, first: int, last: int) -> int:
    """Find the first `bit` from bit `first` to `last`, both included, as far as they exist. -1 when there is none."""
    return _bits(data).find(bit, first, last + 1)


def _exactly_one(first: bitarray, others: Iterable[bitarray]) -> bitarray:
    seen, repeated = first, bitarray(len(first), endian="big")
    for bits in others:
        repeated |= seen & bits
        seen = seen | bits
    return seen ^ repeated


OPERATIONS: Final[dict[bytes, Callable[[bitarray, Iterable[bitarray]], bitarray]]] = {
    b"AND": lambda first, others: reduce(and_, others, first),
    b"OR": lambda first, others: reduce(or_, others, first),
    b"XOR": lambda first, others: reduce(xor, others, first),
    b"NOT": lambda first, _: ~first,
    b"DIFF": lambda first, others: first & ~reduce(or_, others),
    b"DIFF1": lambda first, others: ~first & reduce(or_, others),
    b"ANDOR": lambda first, others: first & reduce(or_, others),
    b"ONE": _exactly_one,
}
"""The operations of BITOP."""


def combine(operation: bytes, strings: Iterable[Bytes], length: int) -> bytes:
    """Apply one of `OPERATIONS` to the strings. Those that are shorter than `length` are filled up with zeros."""
    filled = (_bits(string if len(string) == length else bytes(string).ljust(length, b"\0")) for string in strings)
    return OPERATIONS[operation](next(filled), filled).tobytes()


def read_field(data: Readable, offset: int, bits: int, signed: bool) -> int:
    """Read the integer of `bits` bits at bit `offset`. Bits after the end of the string are zero."""
    head = offset >> 3
    size = (offset + bits + 7 >> 3) - head
    window = bytes(data[head : head + size]).ljust(size, b"\0")
    value = int.from_bytes(window) >> (size * 8 - (offset & 7) - bits) & (1 << bits) - 1
    return value - (1 << bits) if signed and value >> bits - 1 else value


def write_field(data: Writable, offset: int, bits: int, value: int) -> None:
    """Write the low `bits` bits of an integer at bit `offset`. The bytes must exist."""
    head = offset >> 3
    size = (offset + bits + 7 >> 3) - head
    shift = size * 8 - (offset & 7) - bits
    mask = (1 << bits) - 1
    window = int.from_bytes(data[head : head + size]) & ~(mask << shift)
    data[head : head + size] = (window | (value & mask) << shift).to_bytes(size)
