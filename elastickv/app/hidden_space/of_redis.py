"""The hidden space of the Redis API. `kv.keyspace` and `redis_api.values.clearing` describe the records."""

from __future__ import annotations

from functools import partial
from typing import Final

import orjson

from elastickv.app.hidden_space.survey import DRAWS, Survey
from elastickv.kv.keyspace import (
    ELEMENT,
    EXPIRY,
    FIELD_EXPIRY,
    REDIS,
    expiry_key,
    field_expiry_key,
    prefix_end,
    read_u32,
    read_u64,
    redis_prefix,
    u64,
)
from elastickv.redis_api.search.rows.catalog import CATALOG_KEY
from elastickv.redis_api.search.rows.layout import MANIFEST, prefix_of, read_manifest
from elastickv.redis_api.values.clearing import DROP_PREFIX, INDEXED_AT, PURGE_PREFIX
from elastickv.redis_api.values.collections import elements, incarnations_of
from elastickv.redis_api.values.kinds import KINDS
from elastickv.redis_api.values.records import FIELD_DEADLINES, PREFIX_LENGTH, Record, has_expired, parse, summary_of
from elastickv.storage.pages.samples import Sample

_INCARNATION_END: Final = len(ELEMENT) + 8


def deleted_bytes(survey: Survey) -> float:
    """The keys of flushed databases, and the elements of deleted collections and search indexes."""

    def of_key(key: Sample, draws: int) -> float:
        record = _record(survey, key.key)
        return 0 if record is None else _key_bytes(survey, record, draws)

    def of_generation(marker: Sample, draws: int) -> float:
        prefix = redis_prefix(read_u32(marker.key, len(PURGE_PREFIX)))
        return survey.sum_of_range(prefix, prefix_end(prefix), of_key, draws)

    def of_incarnation(marker: Sample, draws: int) -> float:
        return survey.prefix_bytes(elements(marker.key[len(DROP_PREFIX) :]), draws)

    def is_dropped(key: bytes) -> bool:
        return survey.view.get(DROP_PREFIX + key[len(ELEMENT) : _INCARNATION_END]) is not None

    flushed = survey.sum_of_range(PURGE_PREFIX, prefix_end(PURGE_PREFIX), of_generation, DRAWS)
    return flushed + survey.marked_bytes(DROP_PREFIX, of_incarnation, ELEMENT, is_dropped)


def expired_bytes(survey: Survey) -> float:
    """Keys and fields of hashes whose deadlines have passed."""
    after_now = u64(survey.view.now_ms + 1)
    size_of = partial(_due_bytes, survey)
    return sum(survey.sum_of_range(index, index + after_now, size_of, DRAWS) for index in (EXPIRY, FIELD_EXPIRY))


def deleted_document_bytes(survey: Survey) -> float:
    """The deleted and replaced documents in the segments of search indexes."""

    def size_of(incarnation: int, _draws: int) -> float:
        prefix = prefix_of(incarnation)
        if survey.view.get(prefix + MANIFEST) is None:
            return 0
        return sum(segment.garbage_bytes for segment in read_manifest(survey.view, prefix).segments)

    # The cache of `read_catalog` belongs to the event loop.
    listings = orjson.loads(survey.view.get(CATALOG_KEY) or b"[]")
    return survey.sum_of_list([incarnation for _generation, _name, incarnation, *_ in listings], size_of)


def _record(survey: Survey, physical: bytes) -> Record | None:
    stored = survey.view.get(physical)
    return None if stored is None else parse(physical, stored)


def _key_bytes(survey: Survey, record: Record, draws: int) -> float:
    """The space of a key with its elements and its entries in the indexes of deadlines."""
    size = survey.record_bytes(record.physical)
    if record.deadline:
        size += survey.record_bytes(expiry_key(record.deadline, record.physical))
    if record.raw[0] & FIELD_DEADLINES:
        size += survey.record_bytes(field_expiry_key(summary_of(record.raw)[1], record.physical))
    return size + sum(survey.prefix_bytes(elements(incarnation), draws) for incarnation in incarnations_of(record.raw))


def _due_bytes(survey: Survey, entry: Sample, draws: int) -> float:
    """The space that expiry will free for this entry of an index of deadlines. No key counts twice."""
    physical, now_ms = entry.key[INDEXED_AT:], survey.view.now_ms
    record = _record(survey, physical)
    if record is None or survey.view.get(PURGE_PREFIX + physical[len(REDIS) : PREFIX_LENGTH]) is not None:
        return 0
    is_key_due = 0 < record.deadline <= now_ms
    if entry.key.startswith(EXPIRY):
        return _key_bytes(survey, record, draws) if is_key_due else 0
    if is_key_due or not record.raw[0] & FIELD_DEADLINES:
        return 0
    share = 1 if has_expired(record.raw, now_ms) else _expired_share(survey, record, draws)
    return share * _key_bytes(survey, record, draws)


def _expired_share(survey: Survey, record: Record, draws: int) -> float:
    now_ms = survey.view.now_ms

    def is_due(deadline: Sample, _draws: int) -> float:
        stored = survey.view.get(deadline.key)
        return int(stored is not None and read_u64(stored) <= now_ms)

    def count_due(prefix: bytes) -> float:
        return survey.sum_of_range(prefix, prefix_end(prefix), is_due, draws)

    return KINDS[record.type].expired_share(record, now_ms, count_due)
