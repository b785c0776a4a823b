"""The hidden space of the gRPC API. `kv.raw_kv.versions` and `kv.raw_kv.transactions` describe the records."""

from __future__ import annotations

from functools import partial
from typing import Final

from elastickv.app.hidden_space.survey import DRAWS, Survey
from elastickv.kv.keyspace import TRANSACTION, prefix_end, read_u64
from elastickv.kv.raw_kv import versions as raw
from elastickv.kv.raw_kv.versions import version_key
from elastickv.storage.pages.samples import Sample

_STAMP_BYTES: Final = 8
_KEY_AT: Final = len(raw.VERSION) + 2


def history_bytes(survey: Survey) -> float:
    """Replaced versions, the records of deleted keys, the purge index, and transactions."""
    versions = survey.marked_bytes(raw.PURGE, partial(_version_bytes, survey), raw.VERSION, partial(_is_old, survey))
    index = survey.sum_of_range(raw.PURGE, prefix_end(raw.PURGE), partial(_entry_bytes, survey), DRAWS)
    return versions + index + survey.prefix_bytes(TRANSACTION)


def _is_old(survey: Survey, stored_key: bytes) -> bool:
    """A large value is stored as a version while it is still the present one."""
    key = stored_key[_KEY_AT:-_STAMP_BYTES]
    return stored_key != version_key(key, raw.latest_ts(survey.view, key))


def _version_bytes(survey: Survey, entry: Sample, _draws: int) -> float:
    named = survey.view.get(entry.key)
    return 0 if named is None else survey.record_bytes(version_key(named[_STAMP_BYTES:], read_u64(named)))


def _entry_bytes(survey: Survey, entry: Sample, _draws: int) -> float:
    """The space of an entry of the purge index, and of the record that marks its key as deleted."""
    key = (survey.view.get(entry.key) or b"")[_STAMP_BYTES:]
    tombstone_key = raw.find_tombstone(survey.view, key, read_u64(entry.key, len(raw.PURGE)))
    return entry.size_bytes + (survey.record_bytes(tombstone_key) if tombstone_key else 0)
