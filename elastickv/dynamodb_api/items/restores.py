"""Adds the items of a backup to a new table, in steps (see `backfill`).

The table has the status CREATING meanwhile, so no client writes to it. A new leader begins with the first item again,
because adding an item twice has no effect.
"""

from __future__ import annotations

from functools import partial

from elastickv.dynamodb_api.items import items, versions
from elastickv.dynamodb_api.tables import backups, steps, tables
from elastickv.dynamodb_api.tables.tables import Table
from elastickv.kv.views.view import View
from elastickv.thresholds import THRESHOLDS


def restore_step(view: View, table: Table, after: bytes) -> bytes:
    """Add the next items after a position (b"": from the first item). Returns the new position, or b"" when the table
    has become ACTIVE."""
    backup = backups.find_backup(view, *backups.restore_of(table))
    assert backup is not None, "a backup that is being restored cannot be deleted"
    source = backups.source_of(backup)
    limit = max(THRESHOLDS.filled_items // (1 + len(table.indexes)), 1)
    found, reached = versions.read_past(view, source.table_id, source.versions_id, backup.timestamp, after, limit)
    last_key = steps.work_through(
        view,
        [(table.prefix + key, record) for key, record in found],
        True,
        lambda stored: items.restore(view, table, *stored),
        partial(items.keys_read_by_restore, table),
    )
    if last_key:
        return versions.position_after(last_key[len(table.prefix) :])
    if not reached:
        tables.save(view, {**table.raw, "Restore": {**table.raw["Restore"], "InProgress": False}})
        backups.end_restore(view, table)
    return reached
