"""Fetches the records of a request that writes several items together, because it begins again after each wait."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import contextmanager

from elastickv.dynamodb_api.items import deadlines, versions
from elastickv.dynamodb_api.items.items import entries_of, expect_writes
from elastickv.dynamodb_api.model import pacing
from elastickv.dynamodb_api.tables.tables import Index, Table
from elastickv.kv.cold.fetching import Span
from elastickv.kv.interruptions import Cold
from elastickv.kv.views.view import View


@contextmanager
def fetching_together(view: View, written: Iterable[tuple[Table, bytes]]) -> Iterator[None]:
    """For the writes of several items, given by their tables and engine keys. If one write is interrupted at a cold
    record, have those of all items fetched: first the items, and then the records that they refer to."""
    if not view.cold.is_active:
        yield
        return
    written = list(written)
    expect_writes(view, written)
    try:
        yield
    except Cold as cold:
        for table, engine_key in written:
            if _refers_to_others(table):
                pacing.checkpoint()
                cold.wanted += lacked_by_write(view, table, engine_key)
        cold.wanted = list(dict.fromkeys(cold.wanted))
        raise


def _unfinished_indexes(table: Table) -> list[Index]:
    return [index for index in table.indexes.values() if index.status != "ACTIVE"]


def _refers_to_others(table: Table) -> bool:
    return bool(table.deadlines or table.versions is not None or _unfinished_indexes(table))


def lacked_by_write(view: View, table: Table, engine_key: bytes) -> list[bytes | Span]:
    """Return the records that a write of this item may read and that need the disk, as far as the cached ones tell.
    Call this while the request is being interrupted."""
    lacked: list[bytes | Span] = []
    if table.versions is not None and not table.versions.all:
        try:
            versions.is_kept(view, table.versions, engine_key[len(table.prefix) :])
        except Cold as cold:
            lacked += cold.wanted
    try:
        record = view.get(engine_key)
    except Cold as cold:
        return lacked + cold.wanted
    if record is not None:
        entries = entries_of(table, _unfinished_indexes(table), (engine_key, record))
        if table.deadlines:
            entries.append(deadlines.possible_entry(table, engine_key, record))
        lacked += [entry for entry in entries if entry and not view.is_in_memory(entry)]
    return lacked
