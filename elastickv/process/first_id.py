"""IDs that name nothing on another node, or in an earlier process of this one.

Behind a load balancer, applications use the ID of a client or a cursor on any node. So each process counts from a
number of its own, for which it needs no leader.
"""

from __future__ import annotations

from typing import Final

from xxhash import xxh3_64_intdigest

_FIRST_IDS: Final = range(10**12, 9 * 10**13)
"""With at most 14 digits, an ID stays exact in floats, also when PHP or Lua prints them. The chance that an ID names
one of 10,000 clients of another process is 1 in 9 billion."""


def first_id(node_id: str, started_us: int) -> int:
    return _FIRST_IDS[xxh3_64_intdigest(f"{node_id} {started_us}".encode()) % len(_FIRST_IDS)]
