"""Transactions with snapshot isolation on the data of `versions` (docs/decisions/0105-transactions.md).

A transaction is known by its start timestamp. `prewrite` locks keys and stores their new values aside. `commit` writes
all of them with one new timestamp, which is greater than that of every read so far. So reads never look at locks.

    t s <start ts:8>          the transaction: its state, and its deadline or commit timestamp
    t w <start ts:8> <key>    a mutation of a pending transaction
    t l <key>                 a lock: the start timestamp of its transaction
    t r <start ts:8>          the fingerprints of refused mutations; `commit` needs each of these mutations

A lock only counts until the deadline of its transaction. Whoever writes the key afterwards removes it, and `commit`
needs all locks. So no update is lost even if the next leader's clock is before the deadline again.

Failures are returned, not raised, because a reply must wait until the state that it reports is committed.

`purge` removes the records of old transactions, and keeps the greatest start timestamp among them as the horizon. Up to
there, a missing record does not mean that the transaction never existed.
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping
from dataclasses import astuple, dataclass, replace
from enum import Enum, IntEnum, auto
from functools import partial
from itertools import islice
from struct import Struct
from typing import TYPE_CHECKING, Final

from xxhash import xxh3_64_digest, xxh3_64_intdigest

from elastickv.errors import Fault, KvError
from elastickv.kv.background.steps import Step, each
from elastickv.kv.hybrid_clock import earliest
from elastickv.kv.keyspace import META, TRANSACTION, prefix_end, read_u64, u32, u64
from elastickv.kv.raw_kv import versions as raw
from elastickv.marks import reached
from elastickv.thresholds import THRESHOLDS

if TYPE_CHECKING:
    from elastickv.kv.views.view import View

RECORD: Final = TRANSACTION + b"s"
MUTATION: Final = TRANSACTION + b"w"
LOCK: Final = TRANSACTION + b"l"
REFUSED: Final = TRANSACTION + b"r"
HORIZON: Final = META + b"transactions.horizon"


MAX_KEYS: Final = 1024
"""A transaction is committed in one step, for which other requests wait."""
MAX_FAILURES: Final = 100
MAX_TTL_MS: Final = 10 * 60 * 1000
GRACE_MS: Final = MAX_TTL_MS + 10 * 60 * 1000
"""Records are kept this much longer than versions, so that the outcome is known for ten minutes after any deadline."""

_DELETE: Final = b"\0"
_PUT: Final = b"\1"
_LAYOUT: Final = Struct(">BQIQQ")
_FINGERPRINT_BYTES: Final = 8

Mutations = Mapping[bytes, bytes | None]
"""The new value of each key; None deletes it."""


class Reason(Enum):
    WRITE_CONFLICT = auto()
    LOCKED = auto()
    EXPIRED = auto()
    ROLLED_BACK = auto()
    COMMITTED = auto()
    NOT_PREWRITTEN = auto()
    MISMATCH = auto()


@dataclass(frozen=True, slots=True)
class Failure:
    reason: Reason
    message: str
    key: bytes = b""

    @property
    def retryable(self) -> bool:
        """Whether a new transaction may succeed."""
        return self.reason in (Reason.WRITE_CONFLICT, Reason.LOCKED, Reason.EXPIRED)


class _State(IntEnum):
    PENDING = 0
    COMMITTED = 1
    ROLLED_BACK = 2
    EXPIRED = 3


@dataclass(frozen=True, slots=True)
class _Record:
    state: int
    time: int = 0
    """The deadline of a pending transaction in steady time, or the commit timestamp of a committed transaction."""
    keys: int = 0
    size: int = 0
    """An upper bound for the bytes that the commit writes."""
    digest: int = 0
    """The digest of the keys of a committed transaction."""


_ENDED: Final[Mapping[int, Failure]] = {
    _State.COMMITTED: Failure(Reason.COMMITTED, "the transaction with this start_ts is committed already"),
    _State.ROLLED_BACK: Failure(Reason.ROLLED_BACK, "the transaction with this start_ts was rolled back"),
    _State.EXPIRED: Failure(Reason.EXPIRED, "the lock_ttl has passed, and the transaction was rolled back"),
}
_SHARED_START_TS_HINT: Final = "does another client use the same start_ts?"


# ---- requests -------------------------------------------------------------------------------------------------------


def prewrite(view: View, start_ts: int, mutations: Mutations, ttl_ms: int, retention_ms: int) -> list[Failure]:
    """Add the mutations to a transaction, and keep all its locks for at least `ttl_ms`. If there are failures, add
    none, and note the refusal. The keys must be valid. After a KvError, the caller must call `note_refusal`."""
    record = _find(view, start_ts, retention_ms) or _Record(_State.PENDING)
    _expect(view, mutations, MUTATION + u64(start_ts), raw.CURRENT, raw.TOMBSTONE, LOCK)
    if record.state != _State.PENDING:
        return [_ENDED[record.state]]
    # Conflicts with older deletions could not be found, because these are purged.
    _check_age(start_ts, max(raw.horizon(view), earliest(view.steady_ms - retention_ms)))
    if failures := list(islice(_conflicts(view, start_ts, mutations), MAX_FAILURES)):
        note_refusal(view, start_ts, fingerprints(mutations.items()), retention_ms)
        return failures
    added = {key: value for key, value in mutations.items() if view.get(MUTATION + u64(start_ts) + key) is None}
    keys = record.keys + len(added)
    size = record.size + sum(_commit_bytes(key, value) for key, value in added.items())
    check_count(keys)
    view.check_size(size)
    if any(value is not None for value in added.values()):
        view.check_space()
    for key, value in added.items():
        view.put(MUTATION + u64(start_ts) + key, _encode(value))
        view.put(LOCK + key, u64(start_ts))
    _store(view, start_ts, replace(record, time=max(record.time, view.steady_ms + ttl_ms), keys=keys, size=size))
    return []


def note_refusal(view: View, start_ts: int, refused: Iterable[bytes], retention_ms: int) -> None:
    """Keep the transaction from being committed until it has the mutations with these `fingerprints`."""
    record = _find(view, start_ts, retention_ms)
    known = _refusals(view, start_ts)
    # No transaction can have more than MAX_KEYS, so further fingerprints would change nothing.
    added = sorted(set(refused) - known)[: MAX_KEYS + 1 - len(known)]
    if added and (record is None or record.state == _State.PENDING):
        view.put(REFUSED + u64(start_ts), b"".join(sorted(known) + added))


def fingerprints(mutations: Iterable[tuple[bytes, bytes | None]]) -> set[bytes]:
    return {
        xxh3_64_digest(key + (_DELETE if value is None else xxh3_64_digest(value) + _PUT)) for key, value in mutations
    }


def commit(view: View, start_ts: int, keys: Collection[bytes], retention_ms: int) -> int | Failure:
    """Write all mutations, and return the commit timestamp, also when this was done before. Unless `keys` is empty, it
    must have exactly the keys of the transaction."""
    record = _find(view, start_ts, retention_ms)
    if record is None:
        return Failure(Reason.NOT_PREWRITTEN, "no PreWrite with this start_ts has succeeded")
    if record.state == _State.COMMITTED:
        if keys and _digest(keys) != record.digest:
            return Failure(
                Reason.MISMATCH,
                f"the transaction with this start_ts was committed with other keys; {_SHARED_START_TS_HINT}",
            )
        reached("a gRPC transaction is committed a second time")
        return record.time
    if record.state != _State.PENDING:
        reached("a gRPC transaction has ended before its commit")
        return _ENDED[record.state]
    mutations = _mutations(view, start_ts)
    if keys and (different := mutations.keys() ^ set(keys)):
        key = min(different)
        if key in mutations:
            message = "the transaction also writes this key; name all its keys, or none"
        else:
            message = "no PreWrite with this start_ts has locked this key"
        return Failure(Reason.MISMATCH, message, key)
    if (refused := _refusals(view, start_ts)) and not refused <= fingerprints(mutations.items()):
        return Failure(
            Reason.NOT_PREWRITTEN,
            "a PreWrite of this transaction was refused; repeat it with the same mutations, or call Rollback",
        )
    _expect(view, mutations, LOCK, raw.CURRENT, raw.TOMBSTONE)
    if not _release(view, start_ts, mutations):
        _store(view, start_ts, _Record(_State.EXPIRED))
        return _ENDED[_State.EXPIRED]
    commit_ts = raw.write_all(view, mutations)
    _store(view, start_ts, _Record(_State.COMMITTED, commit_ts, digest=_digest(mutations)))
    return commit_ts


def rollback(view: View, start_ts: int, retention_ms: int) -> bool:
    """Make sure that the transaction is never committed, even if its `prewrite` is still on its way. Returns False if
    it is committed."""
    record = _find(view, start_ts, retention_ms)
    if record is not None and record.state != _State.PENDING:
        return record.state != _State.COMMITTED
    _abort(view, start_ts, _State.ROLLED_BACK)
    return True


def admit_write(view: View, key: bytes) -> None:
    """Call this before a key is written outside of a transaction. Raises KvError(CONFLICT) if it is locked."""
    _expect(view, (key,), raw.CURRENT, raw.TOMBSTONE)
    _remove_expired_lock(view, key)


def write_batch(view: View, mutations: Mutations) -> None:
    """Write valid keys outside of a transaction, at one timestamp. Raises KvError: CONFLICT if one is locked, or
    DISK_FULL. The caller must undo the changes then."""
    _expect(view, mutations, LOCK, raw.CURRENT, raw.TOMBSTONE)
    for key in mutations:
        _remove_expired_lock(view, key)
    changes = {key: value for key, value in mutations.items() if value is not None or raw.exists(view, key)}
    if any(value is not None for value in changes.values()):
        view.check_space()
    if changes:
        raw.write_all(view, changes)


def _remove_expired_lock(view: View, key: bytes) -> None:
    """Raises KvError(CONFLICT) if the key has a lock that has not expired."""
    lock = view.get(LOCK + key)
    if lock is None:
        return
    if message := _why_locked(view, read_u64(lock)):
        raise KvError(Fault.CONFLICT, f"{message}; nothing was done")
    view.delete(LOCK + key)


def check_count(keys: int) -> None:
    if keys > MAX_KEYS:
        raise KvError(Fault.TOO_LARGE, f"the transaction has {keys} keys; the limit is {MAX_KEYS}")


def purge(view: View, retention_ms: int, limit: int) -> int:
    """Remove old transactions, until `limit` records and mutations are removed. Returns their number."""
    oldest = u64(earliest(view.steady_ms - retention_ms - GRACE_MS))
    low, high = RECORD + u64(_horizon(view) + 1), RECORD + oldest
    removed = 0
    batch = list(islice(Step(view).at_least_one(view.scan(low, high)), limit)) if low < high else []
    for _, records in each(view, batch, partial(_remove, view), lambda _: ()):
        removed += records
        if removed >= limit:
            return removed
    # A refusal may have no transaction, so it is purged by itself.
    refusals = list(islice(Step(view).scan(REFUSED, REFUSED + oldest), limit - removed))
    return removed + sum(1 for _ in each(view, refusals, lambda pair: view.delete(pair[0]), lambda _: ()))


def _remove(view: View, pair: tuple[bytes, bytes]) -> int:
    """Remove the record of an old transaction, and its mutations. Returns their number."""
    stored, data = pair
    start_ts, record = read_u64(stored, len(RECORD)), _Record(*_LAYOUT.unpack(data))
    if record.state == _State.PENDING:
        _release_all(view, start_ts)
    view.delete(stored)
    view.put(HORIZON, u64(start_ts))
    return 1 + record.keys


# ---- records --------------------------------------------------------------------------------------------------------


def _find(view: View, start_ts: int, retention_ms: int) -> _Record | None:
    """Return the transaction of a request, or None if there never was one. Ends it if its deadline has passed."""
    if start_ts == 0:
        raise KvError(Fault.BAD_REQUEST, "start_ts is missing; get one from Distribution/GetTimestamp")
    record = _load(view, start_ts)
    if record is None:
        if raw.is_future(view, start_ts):
            raise KvError(
                Fault.BAD_REQUEST, f"start_ts {start_ts} is in the future; get one from Distribution/GetTimestamp"
            )
        oldest = max(_horizon(view) + 1, earliest(view.steady_ms - retention_ms - GRACE_MS))
        _check_age(start_ts, oldest, ", so it is not known whether it had a transaction")
    elif record.state == _State.PENDING and record.time <= view.steady_ms:
        return _abort(view, start_ts, _State.EXPIRED)
    return record


def _check_age(start_ts: int, oldest: int, consequence: str = "") -> None:
    if start_ts < oldest:
        raise KvError(
            Fault.COMPACTED,
            f"start_ts {start_ts} is older than the history that is kept (--rawRetention){consequence}; "
            "a new transaction needs a timestamp from Distribution/GetTimestamp",
        )


def _load(view: View, start_ts: int) -> _Record | None:
    data = view.get(RECORD + u64(start_ts))
    return None if data is None else _Record(*_LAYOUT.unpack(data))


def _store(view: View, start_ts: int, record: _Record) -> None:
    view.put(RECORD + u64(start_ts), _LAYOUT.pack(*astuple(record)))


def _refusals(view: View, start_ts: int) -> set[bytes]:
    data = view.get(REFUSED + u64(start_ts)) or b""
    return {data[at : at + _FINGERPRINT_BYTES] for at in range(0, len(data), _FINGERPRINT_BYTES)}


def _horizon(view: View) -> int:
    data = view.get(HORIZON)
    return 0 if data is None else read_u64(data)


def _abort(view: View, start_ts: int, state: _State) -> _Record:
    _release_all(view, start_ts)
    record = _Record(state)
    _store(view, start_ts, record)
    return record


# ---- mutations and locks --------------------------------------------------------------------------------------------


def _encode(value: bytes | None) -> bytes:
    return _DELETE if value is None else _PUT + value


def _mutations(view: View, start_ts: int) -> Mutations:
    prefix = MUTATION + u64(start_ts)
    pairs = view.scan(prefix, prefix_end(prefix))
    return {stored[len(prefix) :]: None if data == _DELETE else data[1:] for stored, data in pairs}


def _commit_bytes(key: bytes, value: bytes | None) -> int:
    """Return an upper bound for the bytes that committing a mutation writes: up to six records with the key, and
    either the previous value or the removal of a tombstone."""
    return 6 * (len(key) + 64) + THRESHOLDS.inline_raw_bytes + len(value or b"")


def _digest(keys: Iterable[bytes]) -> int:
    return xxh3_64_intdigest(b"".join(u32(len(key)) + key for key in sorted(set(keys))))


def _conflicts(view: View, start_ts: int, mutations: Mutations) -> Iterator[Failure]:
    for key, value in mutations.items():
        before = view.get(MUTATION + u64(start_ts) + key)
        if before is not None:
            if before != _encode(value):
                yield Failure(
                    Reason.MISMATCH, f"the transaction has another mutation of this key; {_SHARED_START_TS_HINT}", key
                )
        elif (written := raw.latest_ts(view, key)) > start_ts:
            yield Failure(Reason.WRITE_CONFLICT, f"the key was written at {written}, after start_ts", key)
        elif (lock := view.get(LOCK + key)) and (message := _why_locked(view, read_u64(lock))):
            yield Failure(Reason.LOCKED, message, key)


def _why_locked(view: View, holder: int) -> str:
    """Return the error message for a lock of the transaction `holder`; empty if the lock has expired."""
    record = _load(view, holder)
    if record is None or record.time <= view.steady_ms:
        return ""
    return f"the key is locked by the transaction with start_ts {holder} for up to {record.time - view.steady_ms} ms"


def _expect(view: View, keys: Iterable[bytes], *prefixes: bytes) -> None:
    """Announce the records with these prefixes of all keys (`View.expect`)."""
    view.expect(prefix + key for key in keys for prefix in prefixes)


def _release_all(view: View, start_ts: int) -> None:
    mutations = _mutations(view, start_ts)
    _expect(view, mutations, LOCK)
    _release(view, start_ts, mutations)


def _release(view: View, start_ts: int, keys: Iterable[bytes]) -> bool:
    """Remove the mutations and locks of a transaction. Returns whether it still had all its locks."""
    own = u64(start_ts)
    complete = True
    for key in keys:
        view.delete(MUTATION + own + key)
        if view.get(LOCK + key) == own:
            view.delete(LOCK + key)
        else:
            complete = False
    return complete
