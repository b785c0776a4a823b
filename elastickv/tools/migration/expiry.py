"""Keeps keys from expiring in the cluster while it follows a running server.

The cluster is behind that server, which may already have renewed a key that seems to have expired. So only the server
may decide this, and it sends DEL then, as it does to every replica. The import adds a constant to all expiry times, and
subtracts it at the end. The real time thus stays with its key, also after RENAME and when the import is killed.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

import redis

from elastickv.tools.frame import Show
from elastickv.tools.migration.databases import ask, census, scan
from elastickv.tools.migration.progress import Progress

POSTPONED_MS: Final = 4_321 * 10**12
"""About 137,000 years. No application is likely to choose such a time, and twice as much is still exact in Lua."""

_MS_PER_UNIT: Final = {
    b"EXPIRE": 1000,
    b"EXPIREAT": 1000,
    b"SETEX": 1000,
    b"PEXPIRE": 1,
    b"PEXPIREAT": 1,
    b"PSETEX": 1,
    b"RESTORE": 1,
}
"""The commands that have a time after their key. Redis 7 sends only the absolute ones to its replicas."""
_MS_PER_UNIT_OF_SET: Final = {b"EX": 1000, b"EXAT": 1000, b"PX": 1, b"PXAT": 1}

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


def with_postponed_expiry(words: Sequence[bytes]) -> list[bytes]:
    """Return a command of the replication stream with its time postponed, if it has one."""
    name = words[0].upper()
    at, unit = 2, _MS_PER_UNIT.get(name)
    if name == b"SET":
        for option in range(3, len(words) - 1):
            if unit := _MS_PER_UNIT_OF_SET.get(words[option].upper()):
                at = option + 1
                break
    return [*words[:at], b"%d" % postponed(int(words[at]), unit), *words[at + 1 :]] if unit else list(words)


def resume_expiry(cluster: redis.Redis, show: Show) -> None:
    """Give all keys their real expiry times. This can be repeated. Raises TransferError and redis.RedisError."""
    progress, done = Progress(show), 0
    counts = {database: count.keys for database, count in census(cluster).counts.items() if count.expiring}
    show("setting the real expiry times")
    for database in counts:
        for names in scan(cluster, database):
            ask(cluster, database, [("EVAL", _RESUME, len(names), *names, POSTPONED_MS)])
            done += len(names)
            progress(f"setting the real expiry times: {done} keys examined, of about {sum(counts.values())}")
    show("all keys have their real expiry times")
