"""A row: the indexed values of one document at one time, or its removal.

    stamp:8  replaced:8  expires:8  changes:8  count:2  length:4 …  part …

`replaced` is the number of the document's former row, or 0. The stamp is a digest of this row and all before it, so a
cache can tell whether its rows are still the right ones. `expires` is the deadline of the key, unless the row is large
(`layout`), and `changes` the first deadline of an indexed field of a hash. A removal ends after `replaced`.

The first part is the key, and each field has one of the others (`content.Content.part`). Missing fields at the end are
left out. Numbers are little-endian.
"""

from __future__ import annotations

from struct import Struct, pack, unpack_from
from typing import Final

LINK: Final = Struct("<QQ")
"""The stamp and `replaced`."""
_BODY: Final = Struct("<QQH")
_LENGTHS_AT: Final = LINK.size + _BODY.size
_MISSING: Final = 0xFFFFFFFF


class Row:
    def __init__(self, number: int, expires: int, changes: int, parts: list[bytes | None]) -> None:
        self.number = number
        self.expires = expires
        self.changes = changes
        self.parts = parts


def encode_body(expires: int, changes: int, parts: list[bytes | None]) -> bytes:
    """A row without its LINK."""
    lengths: list[int] = []
    present: list[bytes] = []
    count = 0
    for part in parts:
        if part is None:
            lengths.append(_MISSING)
        else:
            lengths.append(len(part))
            present.append(part)
            count = len(lengths)
    return pack(f"<QQH{count}I", expires, changes, count, *lengths[:count]) + b"".join(present)


def without_deadline(body: bytes) -> bytes:
    return bytes(8) + body[8:]


def decode_row(number: int, record: bytes, fields: int) -> Row | None:
    """Return None for a removal."""
    if len(record) == LINK.size:
        return None
    expires, changes, stored = _BODY.unpack_from(record, LINK.size)
    count: int = stored
    at: int = _LENGTHS_AT + 4 * count
    parts: list[bytes | None] = []
    length: int
    for length in unpack_from(f"<{count}I", record, _LENGTHS_AT):
        if length == _MISSING:
            parts.append(None)
        else:
            parts.append(record[at : at + length])
            at += length
    while len(parts) <= fields:
        parts.append(None)
    return Row(number, expires, changes, parts)
