"""The record that describes the whole state. Each commit writes it, in a database beside that of the data.

3 <length of the bound:2> <bound> [deleted ranges] [catalog of compression] <JSON of `Applied`> <checksum:4>
"""

from __future__ import annotations

from typing import Final, NamedTuple

from elastickv.storage.checksums import NO_KEYS, join_mark, split_mark
from elastickv.storage.compression.catalog import Catalog, split_catalog
from elastickv.storage.deleted_ranges import NONE_DELETED, DeletedRanges, join_deleted, split_deleted


class Mark(NamedTuple):
    bound: bytes
    """The records before this key have checksums."""
    deleted: DeletedRanges
    catalog: Catalog
    applied: bytes
    """The JSON; empty if nothing was written yet."""

    def encoded(self) -> bytes:
        return join_mark(self.bound, join_deleted(self.deleted.ranges(), self.catalog.encoded() + self.applied))


NO_MARK: Final = Mark(NO_KEYS, NONE_DELETED, Catalog(), b"")


def decode_mark(record: bytes) -> Mark:
    """Raises Corruption."""
    bound, rest = split_mark(record)
    ranges, rest = split_deleted(rest)
    catalog, applied = split_catalog(rest)
    return Mark(bound, DeletedRanges(ranges) if ranges else NONE_DELETED, catalog, applied)
