"""The replies of FT.AGGREGATE and FT.CURSOR READ."""

from __future__ import annotations

from typing import Final

from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.codecs.pieces import pieces
from elastickv.redis_api.codecs.replies import Raw, encode
from elastickv.redis_api.search.aggregation.cursors import Cursor, EncodedRow
from elastickv.redis_api.search.expressions.effort import ResourceMeter
from elastickv.redis_api.search.expressions.values import Row, as_text
from elastickv.thresholds import THRESHOLDS

MAX_CURSOR_ROW_BYTES: Final = 16 << 20
_FRAME_BYTES: Final = 8
"""RESP adds about so much to each name and value."""
_RESULT: Final = b"%%2\r\n$16\r\nextra_attributes\r\n%%%d\r\n%b$6\r\nvalues\r\n*0\r\n"


def flattened(row: Row, effort: ResourceMeter) -> tuple[list[object], int]:
    """Return the names and values in turn, with numbers as texts, and about their size in a reply."""
    flat: list[object] = []
    size = _FRAME_BYTES
    for name, value in effort.paced(row.items()):
        size += 2 * _FRAME_BYTES + len(name)
        if isinstance(value, tuple):
            texts = list(map(as_text, effort.paced(value)))
            size += _FRAME_BYTES * len(texts) + sum(map(len, effort.paced(texts)))
            flat += (name, texts)
        else:
            text = None if value is None else as_text(value)
            size += len(text or b"")
            flat += (name, text)
    effort.work(2 + size // THRESHOLDS.bytes_per_unit)
    return flat, size


def as_result(flat: list[object], effort: ResourceMeter) -> dict[bytes, object]:
    """Return a row in the form that a RESP3 reply has."""
    attributes = {flat[at]: flat[at + 1] for at in effort.paced(range(0, len(flat), 2))}
    return {b"extra_attributes": attributes, b"values": []}


def as_map(total: int, results: object) -> dict[bytes, object]:
    return {b"attributes": [], b"format": b"STRING", b"results": results, b"total_results": total, b"warning": []}


def encoded_row(row: Row, effort: ResourceMeter) -> EncodedRow:
    flat, size = flattened(row, effort)
    if size > MAX_CURSOR_ROW_BYTES:
        raise RedisError(b"ERR a row of a cursor may have at most %d bytes; LOAD less" % MAX_CURSOR_ROW_BYTES)

    def in_protocol(protocol: int) -> bytes:
        if size <= THRESHOLDS.piece_bytes:
            effort.work(len(flat) // 4)
            return encode(flat, protocol)
        parts = []
        for piece in pieces(flat, protocol, shared=True):
            effort.work(THRESHOLDS.units_between_pauses)
            parts.append(piece)
        return b"".join(parts)

    resp2 = in_protocol(2)
    return resp2, in_protocol(3) if None in flat else resp2


def page_reply(cursor: Cursor, page: list[EncodedRow], protocol: int, as_maps: bool) -> Raw:
    """Encode a page and the ID of its cursor. The ID is 0 after the last page."""
    rows = [row[protocol == 3] for row in page]
    total = cursor.total if rows else 0
    if as_maps:
        arrays = (row.partition(b"\r\n") for row in rows)
        results = b"".join([_RESULT % (int(head[1:]) // 2, items) for head, _, items in arrays])
        body = encode(as_map(total, Raw(b"*%d\r\n%b" % (len(rows), results))), protocol)
    else:
        body = b"*%d\r\n:%d\r\n%b" % (1 + len(rows), total, b"".join(rows))
    return Raw(b"*2\r\n%b:%d\r\n" % (body, cursor.id if cursor.is_open else 0))
