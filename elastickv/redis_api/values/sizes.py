"""The record with the numbers of keys of one generation of a database.

<keys:8> <keys with a deadline:8> [<hashes whose fields have deadlines:8>, unless there are none]
"""

from __future__ import annotations

from struct import Struct
from typing import Final

from elastickv.kv.keyspace import u64

SIZE: Final = Struct(">QQ")


def pack_sizes(keys: int, expiring: int, with_field_deadlines: int) -> bytes:
    packed = SIZE.pack(keys, expiring)
    return packed + u64(with_field_deadlines) if with_field_deadlines else packed


def read_sizes(packed: bytes | None) -> tuple[int, int, int]:
    if not packed:
        return 0, 0, 0
    keys, expiring = SIZE.unpack_from(packed)
    return keys, expiring, int.from_bytes(packed[SIZE.size :])
