"""Keeps keys and fields of hashes from expiring in the cluster while it follows a running server.

The cluster is behind that server, which may already have renewed a key that seems to have expired. So only the server
may decide this, and it sends DEL then, as it does to every replica. The import adds a constant to all expiry times, and
subtracts it at the end. The real time thus stays with its key, also after RENAME and when the import is killed.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

import redis

from elastickv.redis_api.codecs import rdb
from elastickv.redis_api.values import rdb_values
from elastickv.redis_api.values.kinds import KINDS
from elastickv.tools.frame import Show
from elastickv.tools.migration.databases import ask, census, scan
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
    result = list(words)
    for number, (at, unit) in enumerate(reversed(list(_times(name, words)))):
        if number:  # of a repeated option, the last one counts, and Valkey has only made that one absolute
            del result[at - 1 : at + 1]
        else:
            result[at] = b"%d" % postponed(int(words[at]), unit)
    if name == b"RESTORE":
        result[3] = with_postponed_fields(words[3])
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


def resume_expiry(cluster: redis.Redis, show: Show) -> None:
    """Give all keys their real expiry times. This can be repeated. Raises TransferError and redis.RedisError."""
    progress, done = Progress(show), 0
    counts = census(cluster).counts
    counts = {database: count for database, count in counts.items() if count.expiring or count.with_expiring_fields}
    total = sum(count.keys for count in counts.values())
    show("setting the real expiry times")
    for database, count in counts.items():
        for names in scan(cluster, database):
            if count.expiring:
                ask(cluster, database, [("EVAL", _RESUME, len(names), *names, POSTPONED_MS)])
            done += len(names)
            for kind in KINDS.values():
                script = kind.following.resume
                left, cursor = names if script and count.with_expiring_fields else [], b"0"
                while left:
                    progress(f"setting the real expiry times: {done - len(left)} keys examined, of about {total}")
                    command = ("EVAL", script, len(left), *left, POSTPONED_MS, cursor)
                    ((finished, cursor),) = ask(cluster, database, [command])
                    left = left[finished:]
            progress(f"setting the real expiry times: {done} keys examined, of about {total}")
    show("all keys have their real expiry times")
