"""Commands for the deadlines of hash fields: HEXPIRE, HTTL, HPERSIST, HGETEX, HSETEX and their variants, and HGETDEL.

Replies, errors and events are those of Valkey 9.1. A deadline that is not in the future deletes the field.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import Final

from elastickv.redis_api.codecs.arguments import integer as read_integer
from elastickv.redis_api.codecs.errors import SYNTAX, RedisError
from elastickv.redis_api.codecs.options import EXPIRY, Options, Syntax, deadline_of, is_over_at_once, time_of
from elastickv.redis_api.commands.hashes import delete_fields
from elastickv.redis_api.commands.keys import conditions_hold, expiry_conditions
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import COMMANDS, Flag, Reply
from elastickv.redis_api.values import events
from elastickv.redis_api.values.hash import hashes
from elastickv.redis_api.values.hash.hashes import ExpiringHash

command = partial(COMMANDS.command, group="hash")

_WRITE: Final = Flag.WRITE | Flag.FAST
_WRONG_COUNT: Final = RedisError(b"ERR numfields should be greater than 0 and match the provided number of fields")

_NO_FIELD: Final = -2
_NO_DEADLINE: Final = -1
_UNCHANGED: Final = 0
_CHANGED: Final = 1
_DELETED: Final = 2

_HGETEX_SYNTAX: Final = Syntax(f"{EXPIRY} | PERSIST")
_HSETEX_SYNTAX: Final = Syntax(f"{EXPIRY} | KEEPTTL", "NX | XX", "FNX | FXX")


def _position_of_fields(call: Call, start: int) -> int:
    """The position of the word FIELDS, which ends the options."""
    argv = call.argv
    for at in call.view.counted(range(start, len(argv) - 1)):
        if argv[at].upper() == b"FIELDS":
            return at
    raise _WRONG_COUNT


def _fields(argv: list[bytes], at: int, words_each: int = 1, error: RedisError = _WRONG_COUNT) -> list[bytes]:
    """The arguments after `FIELDS numfields`. Like Valkey, this does not look at the word at `at`."""
    count = read_integer(argv[at + 1])
    if not count or count * words_each != len(argv) - at - 2:
        raise error
    return argv[at + 2 :]


def _deadline(call: Call, option: bytes, text: bytes) -> int:
    """Convert a time to a deadline, which is never 0."""
    deadline = deadline_of(option, text, call.view.now_ms, call.argv[0], least_ms=0)
    return 1 if is_over_at_once(option, deadline, call.view.now_ms, call.view.due_ms) else deadline


def _options(call: Call, syntax: Syntax, end: int) -> Options:
    options = Options(syntax, call.argv[:end], 2)
    for _ in call.view.counted(iter(options.next, b"")):
        pass
    return options


def _notify_expired(call: Call, fields: int, remains: bool) -> None:
    """Publish the events for fields that a past deadline has deleted, and `del` unless the hash `remains`."""
    call.databases.expired_fields += fields
    call.db.notify(events.HASH, b"hexpired", call.argv[1])
    if not remains:
        call.db.notify(events.GENERIC, b"del", call.argv[1])


def _set_deadlines(
    call: Call, found: ExpiringHash, fields: Sequence[bytes], deadline: int, conditions: set[bytes]
) -> list[int]:
    past = deadline <= call.view.due_ms
    results = []
    differs = False
    for name in fields:
        old = found.deadline(name)
        if old is None:
            results.append(_NO_FIELD)
        elif not conditions_hold(conditions, old, deadline):
            results.append(_UNCHANGED)
        elif past:
            found.drop(name)
            results.append(_DELETED)
        else:
            found.set_deadline(name, old, deadline)
            differs = differs or old != deadline
            results.append(_CHANGED)
    if _DELETED in results:
        _notify_expired(call, results.count(_DELETED), found.save())
    elif _CHANGED in results:
        if differs:
            found.save()
        call.db.notify(events.HASH, b"hexpire", call.argv[1])
    return results


def _persist(call: Call, found: ExpiringHash, fields: Sequence[bytes]) -> list[int]:
    results = []
    for name in fields:
        old = found.deadline(name)
        if old:
            found.set_deadline(name, old, 0)
        results.append(_NO_FIELD if old is None else _CHANGED if old else _NO_DEADLINE)
    if _CHANGED in results:
        found.save()
        call.db.notify(events.HASH, b"hpersist", call.argv[1])
    return results


def _expire(option: bytes, call: Call) -> Reply:
    argv = call.argv
    at = _position_of_fields(call, 3)
    conditions = expiry_conditions(call.view.counted(argv[3:at]))
    fields = _fields(argv, at)
    deadline = _deadline(call, option, argv[2])
    found = hashes.with_deadlines(call.db, argv[1])
    return [_NO_FIELD] * len(fields) if found is None else _set_deadlines(call, found, fields, deadline, conditions)


manual("""
    HEXPIRE key seconds [condition: NX | XX | GT | LT] FIELDS <fields: numfields field...>
    Sets the expiration time of fields of a hash in seconds.
    since: 9.0.0, complexity: O(N log M) for N fields, in a hash with M fields that expire
    example: HEXPIRE hash 1000 FIELDS 1 m{i}
    large: HEXPIRE hash 1000 FIELDS {n} [m{j}] ; HGETALL hash ; HEXPIRE hash 0 FIELDS {n} [m{j}]

    HPEXPIRE key milliseconds [condition: NX | XX | GT | LT] FIELDS <fields: numfields field...>
    Sets the expiration time of fields of a hash in milliseconds.
    since: 9.0.0, complexity: O(N log M) for N fields, in a hash with M fields that expire
    example: HPEXPIRE hash 1000000 FIELDS 1 m{i}
    large: none
    many: HSETEX h EX 999 FIELDS {n} [f{j} v] => HPEXPIRE h 999999 FIELDS {n} [f{j}]

    HEXPIREAT key unix-time-seconds:integer [condition: NX | XX | GT | LT] FIELDS <fields: numfields field...>
    Sets the expiration time of fields of a hash as a Unix time in seconds.
    since: 9.0.0, complexity: O(N log M) for N fields, in a hash with M fields that expire
    example: HEXPIREAT hash 4000000000 FIELDS 1 m{i}
    large: none
    many: HSETEX h EX 999 FIELDS {n} [f{j} v] => HEXPIREAT h 4000000000 FIELDS {n} [f{j}]

    HPEXPIREAT key unix-time-milliseconds:integer [condition: NX | XX | GT | LT] FIELDS <fields: numfields field...>
    Sets the expiration time of fields of a hash as a Unix time in milliseconds.
    since: 9.0.0, complexity: O(N log M) for N fields, in a hash with M fields that expire
    example: HPEXPIREAT hash 4000000000000 FIELDS 1 m{i}
    large: none
    many: HSETEX h EX 999 FIELDS {n} [f{j} v] => HPEXPIREAT h 4000000000000 FIELDS {n} [f{j}]
""")
for _name, _option in (("hexpire", b"EX"), ("hpexpire", b"PX"), ("hexpireat", b"EXAT"), ("hpexpireat", b"PXAT")):
    command(_name, arity=-6, flags=_WRITE | Flag.GROWS_LITTLE, key_access=("RW UPDATE",))(partial(_expire, _option))


@manual("""
    HPERSIST key FIELDS <fields: numfields field...>
    Removes the expiration time of fields of a hash.
    since: 9.0.0, complexity: O(N log M) for N fields, in a hash with M fields that expire
    example: HEXPIRE hash 1000 FIELDS {n} [m{j}] => HPERSIST hash FIELDS 1 m{i}
    large: none
    many: HSETEX h EX 999 FIELDS {n} [f{j} v] => HPERSIST h FIELDS {n} [f{j}]
""")
@command("hpersist", arity=-5, flags=_WRITE | Flag.GROWS_LITTLE, key_access=("RW UPDATE",))
def hpersist(call: Call) -> Reply:
    fields = _fields(call.argv, 2)
    found = hashes.with_deadlines(call.db, call.argv[1])
    return [_NO_FIELD] * len(fields) if found is None else _persist(call, found, fields)


def _times(option: bytes, call: Call) -> Reply:
    """The remaining time of each field, or its deadline."""
    fields = _fields(call.argv, 2, error=SYNTAX)
    found = hashes.with_deadlines(call.db, call.argv[1], reads=True)
    if found is None:
        return [_NO_FIELD] * len(fields)
    return [
        _NO_FIELD if deadline is None else time_of(option, deadline, call.view.now_ms) if deadline else _NO_DEADLINE
        for deadline in map(found.deadline, fields)
    ]


manual("""
    HTTL key FIELDS <fields: numfields field...>
    Returns the remaining time of fields of a hash in seconds.
    since: 9.0.0, complexity: O(N) for N fields
    example: HEXPIRE hash 1000 FIELDS {n} [m{j}] => HTTL hash FIELDS 1 m{i}
    large: HTTL hash FIELDS {n} [m{j}]

    HPTTL key FIELDS <fields: numfields field...>
    Returns the remaining time of fields of a hash in milliseconds.
    since: 9.0.0, complexity: O(N) for N fields
    example: HPTTL hash FIELDS 1 m1
    large: none
    many: HSETEX h EX 999 FIELDS {n} [f{j} v] => HPTTL h FIELDS {n} [f{j}]

    HEXPIRETIME key FIELDS <fields: numfields field...>
    Returns the expiration time of fields of a hash as a Unix time in seconds.
    since: 9.0.0, complexity: O(N) for N fields
    example: HEXPIRETIME hash FIELDS 1 m1
    large: none
    many: HSETEX h EX 999 FIELDS {n} [f{j} v] => HEXPIRETIME h FIELDS {n} [f{j}]

    HPEXPIRETIME key FIELDS <fields: numfields field...>
    Returns the expiration time of fields of a hash as a Unix time in milliseconds.
    since: 9.0.0, complexity: O(N) for N fields
    example: HPEXPIRETIME hash FIELDS 1 m1
    large: none
    many: HSETEX h EX 999 FIELDS {n} [f{j} v] => HPEXPIRETIME h FIELDS {n} [f{j}]
""")
for _name, _option in (("httl", b"EX"), ("hpttl", b"PX"), ("hexpiretime", b"EXAT"), ("hpexpiretime", b"PXAT")):
    command(_name, arity=-5, flags=Flag.READONLY | Flag.FAST, key_access=("RO ACCESS",))(partial(_times, _option))


def _values(found: hashes.Hash, fields: Sequence[bytes], *, deleting: bool) -> list[bytes | None]:
    """The values of fields. When they are being deleted, a field that is named twice is absent the second time."""
    if not deleting:
        return [found.get(name) for name in fields]
    values = {name: found.get(name) for name in fields}
    return [values.pop(name, None) for name in fields]


def _access_of_hgetex(argv: Sequence[bytes]) -> tuple[str, ...]:
    """With an option, Valkey 9.1.0 lets a user who may only read delete fields."""
    return ("RW ACCESS UPDATE" if len(argv) > 2 and argv[2].upper() != b"FIELDS" else "RW ACCESS",)


@manual("""
    HGETEX key
        [expiration: EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST]
        FIELDS <fields: numfields field...>
    Returns the values of fields of a hash, and may set or remove their expiration time.
    since: 9.0.0, complexity: O(N log M) for N fields, in a hash with M fields that expire
    example: HGETEX hash EX 1000 FIELDS 1 m{i}
    large: HGETEX hash FIELDS {n} [m{j}]
    large: HGETEX hash [PERSIST]*{12*n} FIELDS 1 m1
""")
@command("hgetex", arity=-5, flags=_WRITE | Flag.GROWS_LITTLE, key_access=("RW ACCESS",), find_access=_access_of_hgetex)
def hgetex(call: Call) -> Reply:
    argv = call.argv
    at = _position_of_fields(call, 2)
    options = _options(call, _HGETEX_SYNTAX, at)
    fields = _fields(argv, at)
    found = hashes.with_deadlines(call.db, argv[1], reads=True)
    deadline = _deadline(call, options.expiry, options.given[options.expiry]) if options.expiry else 0
    if found is None:
        return [None] * len(fields)
    values = _values(found, fields, deleting=0 < deadline <= call.view.due_ms)
    if deadline:
        _set_deadlines(call, found, fields, deadline, set())
    elif options.given:
        _persist(call, found, fields)
    return values


@manual("""
    HGETDEL key FIELDS <fields: numfields field...>
    Returns the values of fields of a hash, and deletes the fields. A hash without fields is deleted.
    since: 9.1.0, complexity: O(N) for N fields
    example: HGETDEL hash FIELDS 1 m{i}
    large: HGETDEL hash FIELDS {n} [m{j}]
""")
@command("hgetdel", arity=-5, flags=_WRITE | Flag.NEVER_GROWS, key_access=("RW ACCESS DELETE",))
def hgetdel(call: Call) -> Reply:
    fields = _fields(call.argv, 2)
    found = hashes.find(call.db, call.argv[1])
    if found is None:
        return [None] * len(fields)
    values = _values(found, fields, deleting=True)
    delete_fields(call, found, fields)
    return values


@manual("""
    HSETEX key [key-condition: NX | XX] [fields-condition: FNX | FXX]
        [expiration: EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL]
        FIELDS <fields: numfields <data: field value>...>
    Sets fields of a hash together with their expiration time, and returns whether it has set them.
    since: 9.0.0, complexity: O(N log M) for N fields, in a hash with M fields that expire
    example: HSETEX hash EX 1000 FIELDS 1 m{i} x
    large: HSETEX new EX 1000 FIELDS {n} [m{j} v{j}] ; HPERSIST new FIELDS {n} [m{j}]
""")
@command("hsetex", arity=-6, flags=_WRITE | Flag.DENYOOM | Flag.MANY_VALUES, key_access=("RW INSERT",))
def hsetex(call: Call) -> Reply:
    db, argv = call.db, call.argv
    key = argv[1]
    at = _position_of_fields(call, 2)
    options = _options(call, _HSETEX_SYNTAX, at)
    given = options.given
    pairs = _fields(argv, at, 2)
    fields = pairs[::2]
    found = hashes.with_deadlines(db, key) if options.expiry else hashes.find(db, key)
    if (b"XX" if found is None else b"NX") in given:
        return 0
    deadline = _deadline(call, options.expiry, options.given[options.expiry]) if options.expiry else 0
    if b"FXX" in given and (found is None or any(found.get(name) is None for name in fields)):
        return 0
    if b"FNX" in given and found is not None and any(found.get(name) is not None for name in fields):
        return 0
    if 0 < deadline <= call.view.due_ms:
        _set_and_expire(call, found, fields)
        return 1
    if found is None and deadline:
        found = hashes.new(db, key)
    if isinstance(found, ExpiringHash):
        for name, value in call.view.counted(zip(fields, pairs[1::2], strict=True)):
            found.set(name, value, found.deadline(name) or 0 if b"KEEPTTL" in given else deadline)
        found.save()
    elif found is None:
        hashes.create(db, key, pairs)
    else:
        found.update(pairs)
    db.notify(events.HASH, b"hset", key)
    if deadline:
        db.notify(events.HASH, b"hexpire", key)
    return 1


def _set_and_expire(call: Call, found: hashes.Hash | None, fields: Sequence[bytes]) -> None:
    """HSETEX with a deadline in the past has the events of setting the fields, but only deletes them."""
    db, key = call.db, call.argv[1]
    if found is None:
        db.notify(events.NEW, b"new", key)
    remains = found is not None and len(found) > found.delete(fields)
    db.notify(events.HASH, b"hset", key)
    db.notify(events.HASH, b"hexpire", key)
    _notify_expired(call, len(fields), remains)
