"""The backfill indexes keys that are older than their index. The manifest has its position for the next leader.

Keys are in the order of their hashes, so the whole database is scanned. Indexes that have no document yet share one
scan, because an application often creates many of them at once.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from elastickv.kv.keyspace import prefix_end, redis_prefix
from elastickv.kv.views.view import MAX_BYTES, View
from elastickv.marks import reached
from elastickv.redis_api.search.rows.catalog import Index
from elastickv.redis_api.search.rows.indexes import Indexes
from elastickv.redis_api.search.rows.layout import Manifest, read_manifest
from elastickv.redis_api.search.rows.prefixes import Prefixes
from elastickv.redis_api.search.rows.writing import expect_documents, index_key
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.records import HASH_END, PREFIX_LENGTH
from elastickv.thresholds import THRESHOLDS

_KEYS_PER_DOCUMENT: Final = 64
"""A step passes so many other keys for each document that it could index instead."""
_SHARE_OF_ENTRY: Final = 16
_AWAITED_SHARE: Final = 1 / 16
"""An empty index waits for others that are behind it by no more than this share of the database."""


def begin_backfill(indexes: Indexes, db: Database, index: Index) -> None:
    """Start a backfill and execute its first step, which completes the index of a small database."""
    read_manifest(db.view, index.prefix).store(db.view, index.prefix, backfill_from="")
    backfill_step(indexes, db, index)


def backfill_step(
    indexes: Indexes, db: Database, index: Index, followers: Sequence[Index] = (), most_bytes: int = MAX_BYTES
) -> None:
    """The `followers` are other indexes that are being backfilled. They advance if no key of the step is theirs. The
    step ends when its rows exceed `most_bytes`."""
    view, prefix = db.view, redis_prefix(index.listing.generation)
    backfill_from = read_manifest(view, index.prefix).backfill_from
    assert backfill_from is not None
    covered, passed, following = _next_keys(db, index, prefix + bytes.fromhex(backfill_from), prefix_end(prefix))
    if followers:
        _advance_followers(indexes, view, followers, [*covered, *passed], backfill_from, following)
    full_at = view.forming.size_bytes + min(view.most_bytes // _SHARE_OF_ENTRY, most_bytes)
    expect_documents(view, index, covered)
    for physical in covered:
        if view.forming.size_bytes > full_at:
            following = physical
            break
        index_key(db, index, physical, len(indexes.covering(db, physical)))
    _store_position(indexes, view, index, following)


def _store_position(indexes: Indexes, view: View, index: Index, following: bytes) -> None:
    backfill_from = following[PREFIX_LENGTH:].hex() if following else None
    read_manifest(view, index.prefix).store(view, index.prefix, backfill_from=backfill_from)
    indexes.note_change(index.prefix)
    indexes.on_work(index.prefix)


def _advance_followers(
    indexes: Indexes, view: View, followers: Sequence[Index], keys: list[bytes], backfill_from: str, following: bytes
) -> None:
    """`keys` are all keys from the position `backfill_from` up to the physical key `following`."""
    prefixes = Prefixes(list(followers))
    with_keys = {
        index.prefix
        for physical in view.counted([physical for physical in keys if physical.startswith(prefixes.few, HASH_END)])
        for index in prefixes.covering(physical[HASH_END:])
    }
    end = following[PREFIX_LENGTH:].hex()
    full_at = view.forming.size_bytes + view.most_bytes // _SHARE_OF_ENTRY
    for index in followers:
        position = read_manifest(view, index.prefix).backfill_from
        is_in_step = position is not None and backfill_from <= position and (not following or position < end)
        if is_in_step and index.prefix not in with_keys and view.forming.size_bytes <= full_at:
            reached("an empty index shares the scan of another one")
            _store_position(indexes, view, index, following)


def _next_keys(db: Database, index: Index, start: bytes, end: bytes) -> tuple[list[bytes], list[bytes], bytes]:
    """Return the physical keys that the next step indexes, those that it passes, and the key after them, or b""."""
    covered: list[bytes] = []
    passed: list[bytes] = []
    view, prefixes = db.view, index.definition.prefixes
    left = _KEYS_PER_DOCUMENT * min(THRESHOLDS.filled_documents, 1 + view.most_bytes // 4096)
    for physical, raw in view.scan_with(start, end, view.pause):
        if left <= 0:
            return covered, passed, physical
        left -= 1 + len(raw) // 1024
        if physical.startswith(prefixes, HASH_END):
            covered.append(physical)
            left -= _KEYS_PER_DOCUMENT
        else:
            passed.append(physical)
    return covered, passed, b""


def scan_group(indexes: Indexes, index: Index) -> tuple[Index, list[Index]]:
    """Return the index whose backfill step is executed instead of that of `index`, and its followers.

    Empty indexes wait for one that is a little behind them, so that they can share its scan."""
    tallies = indexes.tallies.by_prefix
    if tallies[index.prefix].head.documents:
        return index, []
    own_share = backfilled_share(tallies[index.prefix].manifest)
    group = [
        indexes.by_prefix[prefix]
        for prefix, tally in tallies.items()
        if tally.manifest.backfill_from is not None
        and not (tally.head.documents or tally.manifest.blocks)
        and indexes.by_prefix[prefix].listing.generation == index.listing.generation
        and backfilled_share(tally.manifest) >= own_share - _AWAITED_SHARE
    ]
    first = min([index, *group], key=lambda member: tallies[member.prefix].manifest.backfill_from or "")
    return first, [follower for follower in group if follower is not first]


def backfilled_share(manifest: Manifest) -> float:
    """Keys are in the order of their hashes, so the position tells how many have been passed."""
    if manifest.backfill_from is None:
        return 1.0
    return min(int(manifest.backfill_from[:8] or "0", 16) / (1 << 32), 0.9999)
