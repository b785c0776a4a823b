"""Keeps the cluster from removing expired keys and fields while it follows a running server.

The cluster is behind that server, which may already have renewed a key that seems to have expired. So only the server
may remove it, and it sends DEL then, as it does to every replica. The import *suspends* the removal (EXPIRYMODE), and
sees these keys, because its connections have the name `CLIENT_NAME`. For all other clients, they do not exist.

An import of a release up to 0.7.0 may instead have *postponed* the times in the stored keys; `--finish` corrects them.
"""

from __future__ import annotations

import threading
from collections.abc import Iterator
from contextlib import suppress
from itertools import accumulate, chain
from typing import Any, Final

import redis

from elastickv.redis_api.values.kinds import KINDS
from elastickv.tools.frame import Show
from elastickv.tools.migration.databases import Count, ask, census, scan
from elastickv.tools.migration.errors import TransferError
from elastickv.tools.migration.progress import Progress

CLIENT_NAME: Final = "elastickv-import"
POSTPONED_MS: Final = 4_321 * 10**12
"""About 137,000 years. No application is likely to choose such a time, and twice as much is still exact in Lua."""

_MAX_SOURCE_BYTES: Final = 300
_NO_SOURCE: Final = b"a file"
_GIVING_UP_SECONDS: Final = 3.0
_TOO_NEW: Final = object()
_FORBIDDEN: Final = object()
_MAY_BE_SUSPENDED: Final = (
    "this user may not run EXPIRYMODE; if `elastickv status` warns with expiry_suspended, repeat the command as a "
    "user who may"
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


def _unless_unavailable(cluster: redis.Redis, database: int, *words: object) -> Any:
    """Return the reply to a command, `_TOO_NEW` for the cluster, or `_FORBIDDEN` for the user."""
    (answer,) = ask(cluster, database, [words], strict=False)
    if not isinstance(answer, Exception):
        return answer
    error = str(answer).lower()
    if "no permissions" in error:
        return _FORBIDDEN
    if "needs format version" in error:
        return _TOO_NEW
    raise answer


def _name_of(source: str) -> bytes:
    return source.encode("ascii", "backslashreplace")[:_MAX_SOURCE_BYTES]


def _obstacle(holder: object, source: bytes) -> str:
    """Return what a reply to EXPIRYMODE SUSPEND or CHECK means for an import from this source; empty if it can run."""
    if holder == source:
        return ""
    if isinstance(holder, bytes):
        return (
            f"the import from {holder.decode()} has not ended; wait for it, or if it was killed, run "
            "`elastickv import --finish`"
        )
    remedy = "the user needs the rule +expirymode" if holder is _FORBIDDEN else "run `elastickv finalize` first"
    return f"the cluster cannot keep the keys that the source renews: {remedy}"


def obstacle_to_suspension(cluster: redis.Redis, source: str) -> str:
    """Return why `Suspension` would fail, or an empty text."""
    name = _name_of(source)
    try:
        holder = _unless_unavailable(cluster, 0, "EXPIRYMODE", "CHECK", name)
    except redis.ResponseError as error:
        if "syntax error" not in str(error):  # a leader of format 7
            raise
        holder = _holder(cluster)
    return _obstacle(holder, name)


def _holder(cluster: redis.Redis) -> Any:
    """Return the source of the suspension, without ending it."""
    return _unless_unavailable(cluster, 0, "EXPIRYMODE", "RESUME", _NO_SOURCE)


class Suspension:
    """The methods raise TransferError and redis.RedisError."""

    def __init__(self, cluster: redis.Redis, source: str) -> None:
        """Suspend the removal of expired keys. An import from the same source continues an earlier suspension."""
        self._cluster, self._source = cluster, _name_of(source)
        self.is_continued: bool = _holder(cluster) == self._source
        """Whether an earlier import from this source was killed, so that the cluster may have its keys."""
        # A leader of format 7 would accept SUSPEND in an empty cluster.
        if obstacle := obstacle_to_suspension(cluster, source) or _obstacle(
            _unless_unavailable(cluster, 0, "EXPIRYMODE", "SUSPEND", self._source), self._source
        ):
            raise TransferError(f"{obstacle}; nothing was written")

    def finish(self, show: Show) -> None:
        if _holder(self._cluster) != self._source:
            raise TransferError("expiry was resumed during the import, so keys may have expired too early")
        self._resume()
        show(_FINISHED)

    def give_up(self) -> bool:
        """Try to end the suspension, and return whether that has succeeded. The cluster may not answer."""
        done = threading.Event()

        def resume() -> None:
            with suppress(redis.RedisError, TransferError):
                self._resume()
                done.set()

        thread = threading.Thread(target=resume, name="resuming expiry", daemon=True)
        thread.start()
        thread.join(_GIVING_UP_SECONDS)
        return done.is_set()

    def _resume(self) -> None:
        ask(self._cluster, 0, [("EXPIRYMODE", "RESUME", self._source)])


def other_suspension(cluster: redis.Redis) -> str:
    """Describe the suspension of a running or killed import; empty if there is none."""
    other = _holder(cluster)
    if other in (None, _FORBIDDEN):
        return ""
    return (
        f"expired keys are not removed until the import from {other.decode()} has ended; if that import was killed, "
        "run `elastickv import --finish`"
    )


def resume_expiry(cluster: redis.Redis, show: Show) -> None:
    """Let all keys expire at their real times, after an import of any release. This can be repeated.

    Raises TransferError and redis.RedisError."""
    answer = _unless_unavailable(cluster, 0, "EXPIRYMODE", "RESUME")
    _set_real_times(cluster, show)
    if answer is _FORBIDDEN:
        raise TransferError(_MAY_BE_SUSPENDED)
    show(_FINISHED)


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
    """Yield the keys of EXPIRYSCAN in batches, or all keys if the user may not run that command."""
    answer = _unless_unavailable(cluster, database, "EXPIRYSCAN", 0, kind, first_ms)
    if answer is _FORBIDDEN:
        yield from scan(cluster, database)
        return
    while True:
        cursor, names = answer
        yield names
        if cursor == b"0":
            return
        (answer,) = ask(cluster, database, [("EXPIRYSCAN", cursor, kind, first_ms)])
