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
    b"HPEXPIREAT": 1,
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

_RESUME_FIELDS: Final = """
local postponed, cursor, examined = tonumber(ARGV[1]), ARGV[2], 0
for done, key in ipairs(KEYS) do
    while redis.call('TYPE', key).ok == 'hash' do
        if examined >= 2000 then
            return {done - 1, cursor}
        end
        local fields
        cursor, fields = unpack(redis.call('HSCAN', key, cursor, 'COUNT', 500, 'NOVALUES'))
        for first = 1, #fields, 1000 do
            local last = math.min(first + 999, #fields)
            local times = redis.call('HPEXPIRETIME', key, 'FIELDS', last - first + 1, unpack(fields, first, last))
            for at, time in ipairs(times) do
                time = time - postponed
                if time > 0 and time < postponed then
                    redis.call('HPEXPIREAT', key, string.format('%.0f', time), 'FIELDS', 1, fields[first + at - 1])
                end
            end
        end
        examined = examined + #fields
        if cursor == '0' then
            break
        end
    end
    cursor = '0'
end
return {#KEYS, '0'}
"""
"""Does a limited amount of work. Returns how many keys are done, and the cursor within the next one."""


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
    if name in _MS_PER_UNIT:
        yield 2, _MS_PER_UNIT[name]
    elif name in (b"SET", b"MSETEX", b"HSETEX"):
        at = 3 if name == b"SET" else 2 + 2 * int(words[1]) if name == b"MSETEX" else 2
        while at < len(words) and (option := words[at].upper()) != b"FIELDS":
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
            left, cursor = names if count.with_expiring_fields else [], b"0"
            done += len(names)
            while True:
                progress(f"setting the real expiry times: {done - len(left)} keys examined, of about {total}")
                if not left:
                    break
                ((finished, cursor),) = ask(
                    cluster, database, [("EVAL", _RESUME_FIELDS, len(left), *left, POSTPONED_MS, cursor)]
                )
                left = left[finished:]
    show("all keys have their real expiry times")
