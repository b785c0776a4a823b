"""The hidden space of the DynamoDB API. `dynamodb_api.tables.tables` describes the records."""

from __future__ import annotations

from elastickv.app.hidden_space.survey import Survey
from elastickv.dynamodb_api.tables import backups, streams, tables
from elastickv.kv.keyspace import read_u32, u32
from elastickv.storage.pages.samples import Sample


def stream_bytes(survey: Survey) -> float:
    return survey.prefix_bytes(streams.RECORDS)


def backup_bytes(survey: Survey) -> float:
    """Earlier versions of items, and the items of deleted tables that have a backup."""

    def size_of(source: backups.Source, draws: int) -> float:
        size = survey.prefix_bytes(tables.data_prefix(source.versions_id), draws)
        table = tables.find(survey.view, source.name)
        if table is None or table.id != source.table_id:
            size += survey.prefix_bytes(tables.data_prefix(source.table_id), draws)
        return size

    return survey.sum_of_list(backups.sources(survey.view), size_of)


def dropped_bytes(survey: Survey) -> float:
    """The entries of deleted tables and indexes, and the versions of deleted backups."""

    def size_of(marker: Sample, draws: int) -> float:
        return survey.prefix_bytes(tables.data_prefix(read_u32(marker.key, len(tables.PURGE))), draws)

    def is_dropped(key: bytes) -> bool:
        return survey.view.get(tables.PURGE + u32(read_u32(key, len(tables.DATA)))) is not None

    return survey.marked_bytes(tables.PURGE, size_of, tables.DATA, is_dropped)
