"""What SORTBY compares, in FT.SEARCH and in FT.AGGREGATE."""

from __future__ import annotations

import struct

from elastickv.redis_api.search.rows.content import TEXT_SEPARATOR, Content
from elastickv.redis_api.search.schema.definition import NUMERIC, TAG, TEXT, Field
from elastickv.redis_api.search.schema.letters import lowered


def sort_text(field: Field, text: bytes) -> bytes:
    """FT.CREATE adds UNF to the SORTABLE fields of JSON documents, and to those that are CASESENSITIVE."""
    return lowered(text) if b"SORTABLE" in field.flags and b"UNF" not in field.flags else text


def sort_value(field: Field, content: Content) -> float | bytes | None:
    """The first value of a field in an indexed document. A location or a vector counts as its text."""
    if field.type not in (NUMERIC, TEXT, TAG):
        text = content.value(field.name)
        return None if text is None else sort_text(field, text)
    part = content.part(field)
    if part is None:
        return None
    return float(struct.unpack_from("<d", part)[0]) if field.type == NUMERIC else _first_text(field, part)


def sort_head(field: Field, part: bytes, size: int) -> bytes:
    """The first bytes by which a text is ordered. Zeros follow the end of a short text, and are escaped within it."""
    head = _first_text(field, part[: 8 * size])[:size]
    return head.replace(b"\1", b"\1\2").replace(b"\0", b"\1\1")[:size].ljust(size, b"\0")


def _first_text(field: Field, part: bytes) -> bytes:
    return sort_text(field, part if field.path is None else part.partition(TEXT_SEPARATOR)[0])
