"""Adds the items of a backup to a new table, in steps (see `backfill`).

The table has the status CREATING meanwhile, so no client writes to it. Adding an item twice has no effect.
"""

from __future__ import annotations

from functools import partial

from elastickv.dynamodb_api.items import items, positions, versions
from elastickv.dynamodb_api.items.positions import START, Position
from elastickv.dynamodb_api.tables import backups, steps, tables
from elastickv.dynamodb_api.tables.tables import Table
from elastickv.kv.keyspace import prefix_end
from elastickv.kv.views.view import View
from elastickv.thresholds import THRESHOLDS


def backup_of(view: View, table: Table) -> backups.Backup:
    backup = backups.find_backup(view, *backups.restore_of(table))
    assert backup is not None, "a backup that is being restored cannot be deleted"
    return backup


def restore_step(view: View, table: Table, position: Position = START) -> None:
    """Add the next items. After the last one, the table becomes ACTIVE."""
    backup = backup_of(view, table)
    source = backups.source_of(backup)
    limit = max(THRESHOLDS.filled_items // (1 + len(table.indexes)), 1)
    past, after = versions.read_past(view, source.table_id, source.versions_id, backup.timestamp, position.after, limit)
    found = [(table.prefix + key, record) for key, record in past]
    last_key = steps.work_through(
        view,
        found,
        True,
        lambda stored: items.restore(view, table, *stored),
        partial(items.keys_read_by_restore, table),
    )
    if last_key:
        after = versions.position_after(last_key[len(table.prefix) :])
    following = position.moved(after, found, last_key or prefix_end(table.prefix)) if after else None
    positions.store(view, table.id, following)
    if following is None:
        tables.save(view, {**table.raw, "Restore": {**table.raw["Restore"], "InProgress": False}})
        backups.end_restore(view, table)
