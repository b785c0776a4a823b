"""Iterates over the keys of a database in their hash order: for KEYS, SCAN, RANDOMKEY and INFO."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from functools import partial
from itertools import islice
from typing import Final

from elastickv.kv.keyspace import prefix_end, u64
from elastickv.redis_api.codecs.glob import Matcher
from elastickv.redis_api.values import cursors
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.records import PREFIX_LENGTH, Record, has_expired, key_of, parse
from elastickv.thresholds import THRESHOLDS

_EXPIRED_COST: Final = 8
"""RANDOMKEY counts each expired key as this many elements. It shares its turn with the removal of the expired keys, so
it must yield early."""
_RANDOM_SAMPLE: Final = 16
_TTL_SAMPLE: Final = 64


def records(db: Database, start_hash: bytes = b"", matches: Matcher | None = None) -> Iterator[tuple[bytes, Record]]:
    """(key, record) of all keys that match and have not expired, in hash order, beginning at `start_hash`."""
    now = db.view.due_ms
    for physical, raw in db.view.scan(db.prefix + start_hash, prefix_end(db.prefix)):
        if has_expired(raw, now):
            db.view.depend_on_all()  # not `confirm_expiry`: followers take samples for INFO
            continue
        key = key_of(physical, raw)
        if matches is None or matches(key):
            yield key, parse(physical, raw)


def scan_step(
    db: Database, cursor: int, count: int, matches: Matcher | None = None
) -> tuple[int, list[tuple[bytes, Record]]]:
    """One step of SCAN: about `count` keys from `cursor` on. Returns the next cursor, 0 at the end, and the matches.

    The cursor is a position in the hash order, which is the same on all nodes. A key that exists during the whole
    iteration is therefore always returned. Keys of the same bucket are returned by the same step (`cursors`).
    """
    found: list[tuple[bytes, Record]] = []
    now = db.view.due_ms
    last_bucket = -1
    stored = db.view.scan(db.prefix + cursors.first_hash(cursor), prefix_end(db.prefix))
    for visited, (physical, raw) in enumerate(stored):
        if visited + 1 >= count:
            bucket = cursors.bucket_of(physical, PREFIX_LENGTH)
            if visited >= count and bucket != last_bucket:
                return bucket, found
            last_bucket = bucket
        if has_expired(raw, now):
            db.view.confirm_expiry()
            continue
        key = key_of(physical, raw)
        if matches is None or matches(key):
            found.append((key, parse(physical, raw)))
    return 0, found


def average_ttl(db: Database, position: int) -> int:
    """The average remaining time of keys with a deadline, in milliseconds, estimated from a small sample. It begins at
    `position`, a random number of 64 bits."""
    if not db.expiring:
        return 0
    now = db.view.now_ms
    sample = [parse(physical, raw) for physical, raw in islice(_from_position(db, position, None), _TTL_SAMPLE)]
    left = [record.deadline - now for record in sample if record.deadline > now]
    return sum(left) // len(left) if left else 0


def random_key(db: Database) -> bytes | None:
    """A random key that has not expired; None when there is none.

    It is chosen among the first few keys after a random position, because a key after a wide gap would otherwise be
    chosen too often. In a database with only a few keys, all are equally likely.
    """
    sample: list[bytes] = []
    expired = 0
    look = None
    if db.view.reader.attempt:
        if not db.sizes()[0]:
            return None
        if db.databases.clearing.overdue:  # the keys that have just expired may be many, and are not flushed yet
            look = partial(db.view.will_read, THRESHOLDS.many_elements + 1)
    db.view.before_draw()
    for physical, raw in _from_anywhere(db, look):
        if has_expired(raw, db.view.due_ms):
            # Many keys may have had the same deadline.
            expired += 1
            db.view.will_read(_EXPIRED_COST * expired)
            db.view.depend_on_all()
        else:
            sample.append(key_of(physical, raw))
        if len(sample) == _RANDOM_SAMPLE or (sample and expired > _RANDOM_SAMPLE):
            break
    return db.databases.rng.choice(sample) if sample else None


def _from_anywhere(db: Database, look: Callable[[], None] | None = None) -> Iterator[tuple[bytes, bytes]]:
    """All records, including expired ones, from a random position on."""
    yield from _from_position(db, db.databases.rng.getrandbits(64), look)


def _from_position(db: Database, position: int, look: Callable[[], None] | None) -> Iterator[tuple[bytes, bytes]]:
    start = db.prefix + u64(position)
    for low, high in ((start, prefix_end(db.prefix)), (db.prefix, start)):
        yield from db.view.scan(low, high) if look is None else db.view.scan_with(low, high, look)
