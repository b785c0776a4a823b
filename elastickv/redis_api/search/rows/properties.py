"""The names that RETURN in FT.SEARCH and LOAD in FT.AGGREGATE accept."""

from __future__ import annotations

from typing import Final

from elastickv.redis_api.search.rows.content import Content

KEY: Final = b"__key"


def read_property(content: Content, key: bytes, name: bytes) -> bytes | None:
    """Return the key, a field of the index, a field of the hash, or what a JSON path selects."""
    return key if name == KEY else content.value(name)
