"""A row: the indexed values of one document at one time, or its removal.

    stamp:8  replaced:8  expires:8  changes:8  count:2  length:4 …  part …

`replaced` is the number of the document's former row, or 0. The stamp is a digest of this row and all before it, so a
cache can tell whether its rows are still the right ones. `expires` is the deadline of the document, and `changes` the
first deadline of an indexed field of a hash; both are 0 if they are beside the row (`layout`). A removal ends after
`replaced`.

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
_NO_DEADLINES: Final = bytes(16)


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


def split_deadlines(body: bytes) -> tuple[int, int, bytes]:
    """Return `expires`, `changes`, and the body with 0 for both."""
    if body.startswith(_NO_DEADLINES):
        return 0, 0, body
    expires, changes, _ = _BODY.unpack_from(body)
    return expires, changes, _NO_DEADLINES + body[len(_NO_DEADLINES) :]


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
