"""The pages of a list's directory that LTRIM has cut off, and whose chunks still exist (`removals`).

The progress in the marker is:  a page ID above all of them:4, then their IDs:4 each.
"""

from __future__ import annotations

from elastickv.kv.keyspace import read_u32, u32, u64
from elastickv.kv.views.view import View
from elastickv.marks import reached
from elastickv.redis_api.values.database import Databases
from elastickv.redis_api.values.list.directory import CHUNK, chunks_of_page, page_key
from elastickv.redis_api.values.records import RecordType
from elastickv.redis_api.values.removals import PURGERS, Removal, marker_of


def leave_to_purge(databases: Databases, incarnation: bytes, pages: list[int]) -> None:
    reached("a range of a list is left to the purge")
    marker = marker_of(incarnation, RecordType.LIST)
    progress = databases.view.get(marker) or u32(0)
    above = max(read_u32(progress), max(pages) + 1)
    databases.clearing.add_removal(marker, b"".join([u32(above), progress[4:], *map(u32, pages)]))


def first_free_page(view: View, incarnation: bytes) -> int:
    """The ID with which a new directory must begin; 0 if no page waits for the purge."""
    progress = view.get(marker_of(incarnation, RecordType.LIST))
    return 0 if progress is None else read_u32(progress)


def _purge(view: View, removal: Removal, limit: int) -> int:
    """Delete one page with its chunks. Only eviction needs their size, and gets it from a sample."""
    prefix, rest = removal.prefix, removal.progress[:-4]
    page = page_key(prefix, read_u32(removal.progress, len(rest)))
    keys = [prefix + CHUNK + u64(id) for id, _ in chunks_of_page(view.get(page) or b"")]
    sample = view.get(keys[0]) if keys and view.counts_growth else None
    for key in keys:
        view.delete(key)
        if sample is not None:
            view.note_removed(key, len(sample))
    view.delete(page)
    if len(rest) > 4:
        view.put(removal.marker, rest)
    else:
        view.delete(removal.marker)
    return len(keys)


PURGERS[RecordType.LIST] = _purge
