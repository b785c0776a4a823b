"""CRC-64: the published check value, and the library against the definition."""

import random

from hypothesis import given
from hypothesis import strategies as st

from elastickv.redis_api.codecs.crc64 import crc64


def bit_by_bit(data: bytes) -> int:
    crc = 0
    for byte in data:
        crc ^= byte
        for _ in range(8):
            crc = crc >> 1 ^ (0x95AC9329AC4BC9B5 if crc & 1 else 0)
    return crc


def test_check_value() -> None:
    assert crc64(b"123456789") == 0xE9C6D914C4B8D9CA
    assert crc64(b"") == 0


@given(st.binary(max_size=300))
def test_short(data: bytes) -> None:
    assert crc64(data) == crc64(memoryview(data)) == bit_by_bit(data)


def test_long() -> None:
    # Appending a message's own checksum leaves the state at zero, whatever way it was computed.
    data = random.Random(1).randbytes((2 << 20) + 70_000)
    assert crc64(data + crc64(data).to_bytes(8, "little")) == 0
    assert crc64(data[:-1] + bytes((data[-1] ^ 1,)) + crc64(data).to_bytes(8, "little")) != 0
