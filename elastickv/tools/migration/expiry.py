"""Keeps keys and fields of hashes from expiring in the cluster while it follows a running server.

The cluster is behind that server, which may already have renewed a key that seems to have expired. So only the server
may decide this, and it sends DEL then, as it does to every replica. There are two ways:

- An empty cluster *suspends* its expiry (EXPIRYMODE). The keys get their real times, and the end is a single write.
- A cluster with keys may serve applications that need expiry, and one of an earlier release cannot suspend it. The
  import then *postpones* each expiry time by a constant, and subtracts it at the end. The real time thus stays with its
  key, also after RENAME and when the import is killed.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from itertools import accumulate, chain
from typing import Any, Final

import redis

from elastickv.redis_api.codecs import rdb
from elastickv.redis_api.values import rdb_values
from elastickv.redis_api.values.kinds import KINDS
from elastickv.tools.frame import Show
from elastickv.tools.migration.databases import Count, ask, census, scan
from elastickv.tools.migration.errors import TransferError
from elastickv.tools.migration.progress import Progress

POSTPONED_MS: Final = 4_321 * 10**12
"""About 137,000 years. No application is likely to choose such a time, and twice as much is still exact in Lua."""

_MS_PER_UNIT: Final = {
    **dict.fromkeys((b"EXPIRE", b"EXPIREAT", b"SETEX"), 1000),
    **dict.fromkeys((b"PEXPIRE", b"PEXPIREAT", b"PSETEX", b"RESTORE"), 1),
    **dict.fromkeys((b"SET", b"MSETEX"), 0),
    **{name: unit for kind in KINDS.values() for name, unit in kind.following.times.items()},
}
"""The commands that have a time (`ReplicationRules.times`). Redis 7 sends only the absolute ones to its replicas."""
_MS_PER_UNIT_OF_SET: Final = {b"EX": 1000, b"EXAT": 1000, b"PX": 1, b"PXAT": 1}

_MAX_SOURCE_BYTES: Final = 300
_TOO_NEW: Final = object()
_FORBIDDEN: Final = object()
_UNAVAILABLE: Final = (_TOO_NEW, _FORBIDDEN)
_MAY_BE_SUSPENDED: Final = (
    "warning: this user may not run EXPIRYMODE; if `elastickv status` warns with expiry_suspended, repeat the command "
    "as a user who may"
)
_FINISHED: Final = "all keys have their real expiry times"

_RESUME: Final = """
local postponed = tonumber(ARGV[1])
for _, key in ipairs(KEYS) do
    local time = redis.call('PEXPIRETIME', key) - postponed
    if time > 0 and time < postponed then
        redis.call('PEXPIREAT', key, string.format('%.0f', time))
    end
end
"""
"""A script is atomic, so it does not overwrite an expiry time that the application sets meanwhile."""


def postponed(time: int, ms_per_unit: int = 1) -> int:
    """Return the postponed form of an expiry time or a TTL. 0 means that the key does not expire."""
    delay = POSTPONED_MS // ms_per_unit
    return time + delay if 0 < time < delay else time


def with_one_time(words: Sequence[bytes]) -> list[bytes]:
    """Remove all but the last of repeated options for the time. Valkey has only made that one absolute."""
    result = list(words)
    for at, _ in reversed(list(_times(words[0].upper(), words))[:-1]):
        del result[at - 1 : at + 1]
    return result


def with_postponed_expiry(words: Sequence[bytes]) -> list[bytes]:
    """Return a command of the replication stream with its time postponed, if it has one."""
    name, result = words[0].upper(), with_one_time(words)
    for at, unit in _times(name, result):
        result[at] = b"%d" % postponed(int(result[at]), unit)
    if name == b"RESTORE":
        result[3] = with_postponed_fields(result[3])
    return result


def _times(name: bytes, words: Sequence[bytes]) -> Iterator[tuple[int, int]]:
    """Yield the position and the unit of each time."""
    if _MS_PER_UNIT.get(name):
        yield 2, _MS_PER_UNIT[name]
    elif name in _MS_PER_UNIT:
        at = 3 if name == b"SET" else 2 + 2 * int(words[1]) if name == b"MSETEX" else 2
        while at < len(words) and not (option := words[at].upper()).isdigit():  # elements follow their count
            if unit := _MS_PER_UNIT_OF_SET.get(option):
                yield at + 1, unit
            at += 2 if unit or option.startswith(b"IF") else 1  # the value of a condition may look like an option


def with_postponed_fields(payload: bytes) -> bytes:
    """Return a payload of DUMP in which the expiry times of fields are postponed."""
    if not rdb_values.has_field_deadlines(payload[0]):
        return payload
    reader = rdb.Reader(payload)
    found = rdb_values.elements(payload[0], reader)
    fields = [(field, value, postponed(deadline)) for field, value, deadline in found]
    return rdb_values.dump(rdb_values.type_of(payload[0], reader.valkey), b"", fields)


def _unless_unavailable(cluster: redis.Redis, database: int, *words: object) -> Any:
    """Return the reply to a command of format 7, `_TOO_NEW` for the cluster, or `_FORBIDDEN` for the user."""
    (answer,) = ask(cluster, database, [words], strict=False)
    if not isinstance(answer, Exception):
        return answer
    error = str(answer).lower()
    if "no permissions" in error:
        return _FORBIDDEN
    if "unknown command" in error or "needs format version" in error:
        return _TOO_NEW
    raise answer


class Expiry:
    """How one import keeps its keys from expiring. The methods raise TransferError and redis.RedisError."""

    def __init__(self, cluster: redis.Redis, source: str, show: Show) -> None:
        """Suspend expiry if that is possible. An import from the same source continues an earlier suspension."""
        self._cluster, self._show = cluster, show
        self._source = source.encode("ascii", "backslashreplace")[:_MAX_SOURCE_BYTES]
        holder = _unless_unavailable(cluster, 0, "EXPIRYMODE", "SUSPEND", self._source)
        self.is_postponed = holder != self._source
        if self.is_postponed:
            reason = (
                "the cluster is not finalized, or the user may not run EXPIRYMODE"
                if holder in _UNAVAILABLE
                else f"it is suspended for the import from {holder.decode()}"
                if holder
                else "the cluster has keys already"
            )
            show(
                f"the switch takes longer for each key with a TTL; this import cannot suspend expiry, because {reason}"
            )

    def cancel(self) -> None:
        """End the suspension of an import that has written nothing."""
        if not self.is_postponed:
            ask(self._cluster, 0, [("EXPIRYMODE", "RESUME", self._source)])

    def finish(self, *, had_keys: bool) -> None:
        """The keys that the cluster had before may come from an interrupted import that has postponed their times."""
        cluster = self._cluster
        if not self.is_postponed and ask(cluster, 0, [("EXPIRYMODE", "SUSPEND", self._source)]) != [self._source]:
            raise TransferError("expiry was resumed during the import, so keys may have expired too early")
        if self.is_postponed or had_keys:
            _set_real_times(cluster, self._show)
        if problem := other_suspension(cluster, self._source):
            raise TransferError(f"all keys are copied, but {problem}")
        self._show(_FINISHED)


def other_suspension(cluster: redis.Redis, own_source: bytes = b"a file") -> str:
    """End the suspension for this source, if there is one. Describe that of another import; empty if there is none."""
    other = _unless_unavailable(cluster, 0, "EXPIRYMODE", "RESUME", own_source)
    if other in (None, *_UNAVAILABLE):
        return ""
    return (
        f"no key expires until the import from {other.decode()} has ended; if that import has failed, run "
        "`elastickv import --finish`"
    )


def resume_expiry(cluster: redis.Redis, show: Show) -> None:
    """Let all keys expire at their real times, after an import of any release. This can be repeated.

    Raises TransferError and redis.RedisError."""
    answer = _unless_unavailable(cluster, 0, "EXPIRYMODE", "RESUME")
    _set_real_times(cluster, show)
    show(_MAY_BE_SUSPENDED if answer is _FORBIDDEN else _FINISHED)


def _set_real_times(cluster: redis.Redis, show: Show) -> None:
    counts = census(cluster).counts
    progress = Progress(show, total=sum(count.expiring + count.with_expiring_fields for count in counts.values()))
    show("setting the real expiry times")
    for done in accumulate(chain.from_iterable(_resume_database(cluster, *counted) for counted in counts.items())):
        progress.of_keys(f"setting the real expiry times: {done} keys examined", done)


def _resume_database(cluster: redis.Redis, database: int, count: Count) -> Iterator[int]:
    """Yield after each request how many further keys are done."""
    for names in _expiring(cluster, database, "KEYS", POSTPONED_MS) if count.expiring else ():
        ask(cluster, database, [("EVAL", _RESUME, len(names), *names, POSTPONED_MS)])
        yield len(names)
    # An interrupted run may have left a hash whose first deadline is real, and whose others are not.
    for names in _expiring(cluster, database, "FIELDS", 0) if count.with_expiring_fields else ():
        for script in filter(None, (kind.following.resume for kind in KINDS.values())):
            left, cursor = names, b"0"
            while left:
                command = ("EVAL", script, len(left), *left, POSTPONED_MS, cursor)
                ((finished, cursor),) = ask(cluster, database, [command])
                left = left[finished:]
                yield finished


def _expiring(cluster: redis.Redis, database: int, kind: str, first_ms: int) -> Iterator[list[bytes]]:
    """Yield the keys of EXPIRYSCAN in batches, or all keys if the cluster cannot tell which expire."""
    answer = _unless_unavailable(cluster, database, "EXPIRYSCAN", 0, kind, first_ms)
    if answer in _UNAVAILABLE:
        yield from scan(cluster, database)
        return
    while True:
        cursor, names = answer
        yield names
        if cursor == b"0":
            return
        (answer,) = ask(cluster, database, [("EXPIRYSCAN", cursor, kind, first_ms)])
