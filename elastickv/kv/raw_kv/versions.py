"""The data of RawKV: keys and values with older versions.

There are four kinds of records (the prefixes are listed in `keyspace`):

    r <key>                                    the current record: commit timestamp, timestamp of the previous version,
                                               and the value
    d <key>                                    the current record of a deleted key, a *tombstone*
    h <key length:2> <key> <inverted ts:8>     a version: the value, or a mark that the key was deleted
    p <ts:8> [<number:4>]                      purge index: the key and the timestamp of the version that was replaced
                                               at this timestamp

The current records are in the order of their keys, for scans. The versions of a key are next to each other, the newest
first, so a read at a timestamp needs one step of a scan. Most such reads only need a get, because the current record
has the timestamp of the previous version.

Tombstones have a range of their own, so that a scan of the present does not read them. Before format 6, they were among
the other current records, where they stay until they are purged or replaced.

A small value is in the current record and is copied to a version when it is replaced. A larger one is written as a
version at once, and the current record refers to it. Otherwise each overwrite would add the old value to the log again.

The purge index is ordered by time, so that a purge only reads what it removes. The writes of a transaction share a
timestamp, so their entries are numbered. If a write was a deletion, the purge removes its record as well.

The horizon is the timestamp up to which versions have been purged. Reads at older timestamps fail (COMPACTED), and so
do reads from before the retention window, so that the result does not depend on the progress of the purge.

Reads at a timestamp in the future fail, because a later write could still get a smaller timestamp. If the wall clock
has reached the timestamp but the hybrid clock has not, the hybrid clock is advanced first, for the same reason.
"""

from __future__ import annotations

import heapq
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import islice
from struct import Struct
from typing import TYPE_CHECKING, Final

from elastickv.errors import Fault, KvError
from elastickv.kv.background.steps import Step, each
from elastickv.kv.hybrid_clock import earliest
from elastickv.kv.interruptions import Cold
from elastickv.kv.keyspace import MAX_ENGINE_KEY, META, prefix_end, read_u64, u32, u64
from elastickv.marks import reached
from elastickv.thresholds import THRESHOLDS

if TYPE_CHECKING:
    from elastickv.kv.views.view import View

CURRENT: Final = b"r"
TOMBSTONE: Final = b"d"
VERSION: Final = b"h"
PURGE: Final = b"p"
HORIZON: Final = META + b"raw.horizon"

MAX_KEY_BYTES: Final = MAX_ENGINE_KEY - len(VERSION) - 2 - 8
"""500. Longer keys are refused: they would have to be stored under a digest, and scans would not return them in
order."""


DEFAULT_RETENTION_MS: Final = 30 * 60 * 1000

_LAST: Final = (1 << 64) - 1
_HEAD: Final = Struct(">QQB")
"""The two timestamps and the kind of a current record."""

# The kinds of records. The kind is the byte after the timestamps.
DELETED: Final = 0
_INLINE: Final = 1
_AT_VERSION: Final = 2


class Current:
    """A current record. This is no dataclass, whose constructor would not be compiled."""

    __slots__ = ("before", "inline", "kind", "ts")

    def __init__(self, ts: int, before: int, kind: int, inline: bytes) -> None:
        self.ts = ts
        """The commit timestamp."""
        self.before = before
        """The timestamp of the previous version; 0 when there is none, or when it was purged."""
        self.kind = kind
        self.inline = inline

    @staticmethod
    def decode(record: bytes) -> Current:
        ts, before, kind = _HEAD.unpack_from(record)
        return Current(ts, before, kind, record[17:])

    def encode(self) -> bytes:
        return _HEAD.pack(self.ts, self.before, self.kind) + self.inline


def version_key(key: bytes, ts: int) -> bytes:
    return VERSION + len(key).to_bytes(2, "big") + key + u64(_LAST - ts)


def record_keys(key: bytes) -> tuple[bytes, bytes]:
    """Return the two places at which the current record of a key may be. At most one of them has a record."""
    return CURRENT + key, TOMBSTONE + key


def _current_record(view: View, key: bytes) -> bytes | None:
    return view.get(CURRENT + key) or view.get(TOMBSTONE + key)


def check_key(key: bytes) -> None:
    """Raise KvError when the key is empty or too long."""
    if not key:
        raise KvError(Fault.BAD_REQUEST, "the key is empty")
    if len(key) > MAX_KEY_BYTES:
        raise KvError(Fault.TOO_LARGE, f"the key has {len(key)} bytes; the limit is {MAX_KEY_BYTES}")


# ---- writing --------------------------------------------------------------------------------------------------------


def put(view: View, key: bytes, value: bytes) -> int:
    """Store a value and return the commit timestamp. Raises KvError(DISK_FULL)."""
    check_key(key)
    view.check_space()
    ts = view.timestamp()
    _write(view, key, value, ts)
    return ts


def delete(view: View, key: bytes) -> bool:
    """Delete a key. Returns False when it does not exist."""
    check_key(key)
    if not exists(view, key):
        return False
    _write(view, key, None, view.timestamp())
    return True


def write_all(view: View, values: Mapping[bytes, bytes | None]) -> int:
    """Store the values, and delete the keys with None, at one timestamp, which is returned. The keys must be valid.

    The deletion of a missing key is recorded, too, because it conflicts with other transactions."""
    ts = view.timestamp()
    for number, (key, value) in enumerate(values.items()):
        _write(view, key, value, ts, u32(number))
    return ts


def _write(view: View, key: bytes, value: bytes | None, ts: int, number: bytes = b"") -> None:
    record_key = (TOMBSTONE if value is None else CURRENT) + key
    before = _supersede(view, key, record_key)
    if before or value is None:
        view.put(PURGE + u64(ts) + number, u64(before) + key)
    if value is None:
        view.put(record_key, Current(ts, before, DELETED, b"").encode())
    elif len(value) <= THRESHOLDS.inline_raw_bytes:
        view.put(record_key, Current(ts, before, _INLINE, value).encode())
    else:
        view.put(version_key(key, ts), bytes((_INLINE,)) + value)
        view.put(record_key, Current(ts, before, _AT_VERSION, b"").encode())


def _supersede(view: View, key: bytes, new_record_key: bytes) -> int:
    """Keep the current record as a version. Returns its timestamp, or 0 when the key has no record."""
    for record_key in record_keys(key):
        if record := view.get(record_key):
            current = Current.decode(record)
            if current.kind != _AT_VERSION:
                view.put(version_key(key, current.ts), record[16:])  # the kind and the value
            if record_key != new_record_key:
                view.delete(record_key)
            return current.ts
    return 0


# ---- reading --------------------------------------------------------------------------------------------------------


def get(view: View, key: bytes, ts: int = 0, *, retention_ms: int = DEFAULT_RETENTION_MS) -> bytes | None:
    """Return the value at the timestamp `ts` (0: now), or None."""
    check_key(key)
    check_timestamp(view, ts, retention_ms)
    record = _record_for(view, key, ts)
    return None if record is None else _value_at(view, key, record, ts)


def get_all(
    view: View, keys: Sequence[bytes], ts: int, *, max_bytes: int, retention_ms: int = DEFAULT_RETENTION_MS
) -> list[bytes | None]:
    """Like `get`, for several valid keys. Raises TOO_LARGE when the values have more than `max_bytes`."""
    check_timestamp(view, ts, retention_ms)
    if view.cold.is_active:
        view.expect([prefix + key for key in keys for prefix in ([CURRENT, TOMBSTONE] if ts else [CURRENT])])
    records = [(key, _record_for(view, key, ts)) for key in keys]
    if view.cold.is_active:
        view.expect([read for key, record in records if record for read in _versions_read(key, record, ts, False)])
    values: list[bytes | None] = []
    for key, record in records:
        value = None if record is None else _value_at(view, key, record, ts)
        max_bytes -= len(value or b"")
        if max_bytes < 0:
            raise KvError(Fault.TOO_LARGE, "the response would be too large; request fewer keys at a time")
        values.append(value)
    return values


def _record_for(view: View, key: bytes, ts: int) -> bytes | None:
    """Return the record from which a read at `ts` starts. A read of the present needs no tombstone."""
    return _current_record(view, key) if ts else view.get(CURRENT + key)


def exists(view: View, key: bytes) -> bool:
    record = view.get(CURRENT + key)
    return record is not None and record[16] != DELETED


def latest_ts(view: View, key: bytes = b"") -> int:
    """Return the commit timestamp of the key's last write, or 0. A deletion counts until it is purged.

    For the empty key, return the newest timestamp of the cluster.
    """
    if not key:
        _depend_on_clock(view)
        return view.last_timestamp
    check_key(key)
    record = _current_record(view, key)
    return 0 if record is None else read_u64(record)


@dataclass(frozen=True, slots=True)
class Changes:
    """What a scan knows of the writes after its timestamp."""

    position: bytes = b""
    """The purge index has been read up to this key."""
    keys: frozenset[bytes] = frozenset()
    """The keys in the scan's range that these entries name."""


NO_CHANGES: Final = Changes()


@dataclass(frozen=True, slots=True)
class Page:
    """The result of one call of `scan`."""

    pairs: list[tuple[bytes, bytes]]
    resume: bytes | None
    """Use this as `start` of the next call, or as `end` if it is a reverse scan. None when the scan is complete."""
    ts: int
    """Use this as `ts` of the next call, to read from the same snapshot."""
    size: int
    """The bytes of the pairs, as counted for `max_bytes`."""
    changes: Changes = NO_CHANGES
    """Use this as `changes` of the next call."""


def scan(
    view: View,
    start: bytes,
    end: bytes,
    limit: int,
    ts: int = 0,
    *,
    reverse: bool = False,
    keys_only: bool = False,
    max_visited: int = 4096,
    max_bytes: int = 1 << 26,
    pair_bytes: int = 0,
    retention_ms: int = DEFAULT_RETENTION_MS,
    max_ns: int | None = None,
    changes: Changes = NO_CHANGES,
) -> Page:
    """Return up to `limit` pairs with start <= key < end (end b"": no upper bound) as they were at `ts` (0: now).

    So that other requests do not wait for long, the page ends after `max_visited` keys, including deleted and newer
    ones, after `max_ns`, and before a cold record. It tells how to continue. Raises TOO_LARGE when the keys and values,
    and `pair_bytes` for each pair, have more than `max_bytes`.
    """
    check_timestamp(view, ts, retention_ms)
    pairs: list[tuple[bytes, bytes]] = []
    if limit <= 0 or (end and start >= end):
        return Page(pairs, None, ts, 0)
    size = 0
    # Keys have at most MAX_KEY_BYTES, so one byte more of a bound is enough.
    start, end = start[: MAX_KEY_BYTES + 1], end[: MAX_KEY_BYTES + 1]
    records = _records(view, CURRENT, start, end, reverse)
    tombstones = _Tombstones(view, start, end, changes)
    if ts:
        records = heapq.merge(
            records, tombstones.newer_than(ts, reverse), key=lambda pair: pair[0][1:], reverse=reverse
        )
    if view.cold.is_active:
        records = _expecting_versions(view, records, limit, ts, keys_only)
    stopwatch_ns = view.cold.stopwatch_ns
    end_ns = None if max_ns is None else stopwatch_ns() + max_ns
    last_key = b""
    try:
        for visited, (stored, record) in enumerate(records, 1):
            value = _value_at(view, stored[1:], record, ts, keys_only)
            last_key = stored[1:]
            if value is not None:
                size += len(last_key) + len(value) + pair_bytes
                if size > max_bytes:
                    raise KvError(Fault.TOO_LARGE, "the response would be too large; request fewer pairs at a time")
                pairs.append((last_key, value))
                if len(pairs) == limit:
                    return Page(pairs, None, ts, size)
            if visited == max_visited or (end_ns is not None and stopwatch_ns() >= end_ns):
                break
        else:
            return Page(pairs, None, ts, size)
    except Cold:
        if not last_key:
            raise
    if ts == 0:
        _depend_on_clock(view)
    return Page(pairs, last_key if reverse else last_key + b"\0", ts or view.last_timestamp, size, tombstones.changes())


def _records(view: View, prefix: bytes, start: bytes, end: bytes, reverse: bool) -> Iterator[tuple[bytes, bytes]]:
    return view.scan(prefix + start, prefix + end if end else prefix_end(prefix), reverse=reverse)


class _Tombstones:
    """Finds the keys of a range that were deleted after the timestamp of a scan.

    The scan could read all tombstones of the range, or the purge index from its timestamp on. The second way is short
    for a transaction, and for a scan of the present after its first page. Which one is shorter is not known, so both
    are read in turns until one ends."""

    def __init__(self, view: View, start: bytes, end: bytes, changes: Changes) -> None:
        self._view, self._start, self._end = view, start, end
        self._position = changes.position
        self._changed_keys = set(filter(self._is_in_range, changes.keys))

    def changes(self) -> Changes:
        return Changes(self._position, frozenset(self._changed_keys))

    def newer_than(self, ts: int, reverse: bool) -> Iterator[tuple[bytes, bytes]]:
        """Yield all tombstones after `ts`, and some older ones."""
        view = self._view
        entries = view.scan(max(self._position + b"\0", PURGE + u64(ts + 1)), prefix_end(PURGE))
        tombstones = _records(view, TOMBSTONE, self._start, self._end, reverse)
        last_key = b""
        while not self._read_changes(entries):
            if (pair := next(tombstones, None)) is None:
                return
            reached("a scan at a timestamp reads the tombstones of its range")
            last_key = pair[0][1:]
            yield pair
        for key in sorted(self._changed_keys, reverse=reverse):
            is_ahead = not last_key or (key < last_key if reverse else key > last_key)
            if is_ahead and (record := view.get(TOMBSTONE + key)):
                reached("a scan at a timestamp finds a tombstone by the purge index")
                yield TOMBSTONE + key, record

    def _read_changes(self, entries: Iterator[tuple[bytes, bytes]]) -> bool:
        """Read some entries of the purge index, and return whether it has ended."""
        for _ in range(THRESHOLDS.raw_changes_per_tombstone):
            if len(self._changed_keys) >= THRESHOLDS.changed_raw_keys:
                return False
            if (pair := next(entries, None)) is None:
                return True
            self._position, key = pair[0], pair[1][8:]
            if self._is_in_range(key):
                self._changed_keys.add(key)
        return False

    def _is_in_range(self, key: bytes) -> bool:
        return self._start <= key and (not self._end or key < self._end)


def _expecting_versions(
    view: View, records: Iterator[tuple[bytes, bytes]], limit: int, ts: int, keys_only: bool
) -> Iterator[tuple[bytes, bytes]]:
    """Read ahead in a scan of current records, so that the versions that they refer to are fetched together."""
    while batch := list(islice(records, min(limit, THRESHOLDS.page_loaders))):
        view.expect([key for stored, record in batch for key in _versions_read(stored[1:], record, ts, keys_only)])
        yield from batch


def _versions_read(key: bytes, record: bytes, ts: int, keys_only: bool) -> list[bytes]:
    """Return the key at which `_value_at` reads a version, if it does."""
    current = Current.decode(record)
    if ts == 0 or current.ts <= ts:
        return [version_key(key, current.ts)] if current.kind == _AT_VERSION and not keys_only else []
    return [version_key(key, min(current.before, ts))] if current.before else []


def _value_at(view: View, key: bytes, record: bytes, ts: int, keys_only: bool = False) -> bytes | None:
    """Return the value of the key at `ts` (0: now), or None. With `keys_only`, return b"" instead of the value."""
    current = Current.decode(record)
    if ts == 0 or current.ts <= ts:
        if current.kind == DELETED:
            return None
        if current.kind == _INLINE:
            return b"" if keys_only else current.inline
        return b"" if keys_only else _version(view, key, current.ts)
    if current.before == 0:
        return None
    if current.before <= ts:
        version = view.get(version_key(key, current.before))
    else:
        run_end = version_key(key, 0) + b"\0"
        version = next((body for _, body in view.scan(version_key(key, ts), run_end)), None)
    if version is None or version[0] == DELETED:
        return None
    return b"" if keys_only else version[1:]


def _version(view: View, key: bytes, ts: int) -> bytes:
    version = view.get(version_key(key, ts))
    if version is None:
        raise KvError(Fault.INTERNAL, f"version {ts} of key {key!r} is missing")
    return version[1:]


def check_timestamp(view: View, ts: int, retention_ms: int) -> None:
    """Raise KvError when `ts` is in the future or before the retained history. 0 means now."""
    if ts == 0:
        return
    if is_future(view, ts):
        raise KvError(Fault.BAD_REQUEST, f"timestamp {ts} lies ahead of the store's clock ({view.last_timestamp})")
    _depend_on_clock(view)
    if ts < earliest(view.steady_ms - retention_ms):
        raise KvError(Fault.COMPACTED, f"timestamp {ts} is older than the history that is kept ({retention_ms} ms)")
    if ts < horizon(view):
        raise KvError(
            Fault.COMPACTED,
            f"timestamp {ts} is older than the history that is kept, which was cut for lack of space or by a leader "
            "with a shorter retention",
        )


def is_future(view: View, ts: int) -> bool:
    """Whether a later write could get this timestamp or a smaller one."""
    return ts > view.last_timestamp and ts > view.timestamp()


def _depend_on_clock(view: View) -> None:
    """Let the reply wait until the newest timestamp is committed. Otherwise the next leader could use it again."""
    for batch in (view.forming, *reversed(view.inflight)):
        if batch.timestamp:
            view.depend(batch)
            return


# ---- purging --------------------------------------------------------------------------------------------------------


def horizon(view: View) -> int:
    """Return the timestamp up to which versions are purged. Reads before it are refused."""
    record = view.get(HORIZON)
    return 0 if record is None else read_u64(record)


def purge(view: View, before_ts: int, limit: int) -> int:
    """Remove versions that no read at `before_ts` or later needs, at most `limit`, the oldest first. Returns how
    many."""
    if limit <= 0 or before_ts <= 0:
        return 0
    # There are no entries before the horizon. Starting there saves the engine from skipping over deleted ones.
    entries = view.scan(PURGE + u64(horizon(view)), PURGE + u64(min(before_ts + 1, _LAST)))
    batch = list(islice(Step(view).at_least_one(entries), limit))
    removed = list(each(view, batch, partial(_purge_entry, view), partial(_read_by_purge, view)))
    if removed:
        view.put(HORIZON, u64(removed[-1][1]))
    return len(removed)


def weigh_history(view: View, after: bytes, limit: int) -> tuple[bytes, int]:
    """Read at most `limit` entries of the purge index after this key (b"": from the first). Return the last key, and
    the size of what a purge of these entries would remove, which is 0 at the end."""
    entries = view.scan(max(after + b"\0", PURGE + u64(horizon(view))), prefix_end(PURGE))
    batch = list(islice(Step(view).at_least_one(entries), limit))

    def records_of(pair: tuple[bytes, bytes]) -> list[bytes]:
        return [version_key(pair[1][8:], read_u64(pair[1]))]

    def size_of(pair: tuple[bytes, bytes]) -> int:
        [key] = records_of(pair)
        return len(pair[0]) + len(pair[1]) + len(key) + len(view.get(key) or b"")

    sizes = list(each(view, batch, size_of, records_of))
    return sizes[-1][0][0] if sizes else after, sum([size for _, size in sizes])


def _read_by_purge(view: View, pair: tuple[bytes, bytes]) -> list[bytes]:
    """Return the keys of the records that `_purge_entry` reads."""
    began, key = read_u64(pair[1]), pair[1][8:]
    return [*record_keys(key), *([version_key(key, began)] if view.counts_growth else [])]


def _purge_entry(view: View, pair: tuple[bytes, bytes]) -> int:
    """Remove an entry of the purge index and its version. Returns when that version was replaced."""
    index_key, entry = pair
    began, ended, key = read_u64(entry), read_u64(index_key, 1), entry[8:]
    stored_version = version_key(key, began)
    if view.counts_growth and view.cold.is_active:
        view.note_removed(stored_version, len(view.get(stored_version) or b""))
    view.delete(stored_version)
    if tombstone_key := find_tombstone(view, key, ended):
        view.delete(tombstone_key)
    view.delete(index_key)
    return ended


def find_tombstone(view: View, key: bytes, ts: int) -> bytes | None:
    """Return where the key's tombstone is, if the last write of the key was a deletion at `ts`."""
    for record_key in record_keys(key):
        if record := view.get(record_key):
            return record_key if record[16] == DELETED and read_u64(record) == ts else None
    return None
