"""Commands that read or set complete strings, and numbers in strings: GET, SET, INCR and others.

Commands for parts of strings are in `string_parts`. Options are parsed before any key is read, as in Redis, so that a
request with several errors gets the same one.

A string counts as an integer only in canonical decimal form ("7", not "07" or "+7"), and within 64 bits. INCR and its
variants do not change the deadline of the key.
"""

from __future__ import annotations

from collections.abc import Sequence
from functools import partial
from typing import Final

from elastickv.redis_api.codecs import long_double
from elastickv.redis_api.codecs.arguments import INT64_MIN, integer_between
from elastickv.redis_api.codecs.arguments import integer as read_integer
from elastickv.redis_api.codecs.errors import NOT_A_FLOAT, SYNTAX, RedisError, wrong_arity
from elastickv.redis_api.codecs.options import EXPIRY, Options, Syntax, deadline_of
from elastickv.redis_api.codecs.replies import OK
from elastickv.redis_api.commands.string_conditions import CONDITIONS, holds
from elastickv.redis_api.commands.string_replies import list_reply, whole_reply
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import ALL_KEYS, COMMANDS, Flag, KeySpan, KeySpec, Reply, counted_keys
from elastickv.redis_api.values import events
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.records import Record, RecordType
from elastickv.redis_api.values.string.strings import length_of, number_in

command = partial(COMMANDS.command, group="string")

_PAIRS: Final = KeySpan(1, -1, 2)
_STORES: Final = Flag.WRITE | Flag.DENYOOM
_CONDITION: Final = " | ".join([f"{name.decode()} value" for name in CONDITIONS])
_OF_SET: Final = Syntax("GET", f"NX | XX | {_CONDITION}", f"{EXPIRY} | KEEPTTL", once=[_CONDITION])
_GETEX_SYNTAX: Final = Syntax(f"{EXPIRY} | PERSIST")
_MSETEX_SYNTAX: Final = Syntax("NX | XX", f"{EXPIRY} | KEEPTTL")
_MAX_PAIRS: Final = (1 << 31) - 1
_BAD_NUMKEYS: Final = RedisError(b"ERR invalid numkeys value or out of range")


def _put(call: Call, key: bytes, value: bytes, deadline: int, kept: bool = False) -> None:
    """Set the key, or delete it when the deadline has already passed. `kept`: the key had this deadline before."""
    db = call.db
    if deadline and deadline <= call.view.due_ms:
        db.delete(key)
    else:
        db.set_string(key, value, deadline)
    if call.databases.listener is not None:
        db.notify(events.STRING, b"set", key)
        if deadline and not kept:
            db.notify(events.GENERIC, b"expire", key)
            if deadline <= call.view.due_ms:
                db.notify(events.EXPIRED, b"expired", key)


def _set(call: Call, key: bytes, value: bytes) -> None:
    call.db.set_string(key, value)
    if call.databases.listener is not None:
        call.db.notify(events.STRING, b"set", key)


@manual("""
    GET key
    Returns the string stored at a key.
    since: 1.0.0, complexity: O(1)
    example: GET m{i}
    large: GET string
""")
@command("get", arity=2, flags=Flag.READONLY | Flag.FAST, key_access=("RO ACCESS",))
def get(call: Call) -> Reply:
    found = call.db.string_or_record(call.argv[1])
    return whole_reply(call, found) if type(found) is Record else found


def _access_of_set(argv: Sequence[bytes]) -> tuple[str, ...]:
    return ("RW ACCESS UPDATE" if b"GET" in map(bytes.upper, argv[3:]) else "OW UPDATE",)


@manual("""
    SET key value [condition: NX | XX | IFEQ ifeq-value@8.1.0 | IFNE ifne-value@8.4.0 | IFDEQ ifdeq-digest@8.4.0
        | IFDNE ifdne-digest@8.4.0]@2.6.12 [GET]@6.2.0 [expiration: EX seconds@2.6.12 | PX milliseconds@2.6.12
        | EXAT unix-time-seconds@6.2.0 | PXAT unix-time-milliseconds@6.2.0 | KEEPTTL@6.0.0]
    Sets the string value of a key, whatever its type was.
    since: 1.0.0, complexity: O(1)
    history: 2.6.12 Options EX, PX, NX and XX.
    history: 6.0.0 Option KEEPTTL.
    history: 6.2.0 Options GET, EXAT and PXAT.
    history: 7.0.0 NX and GET may be used together.
    history: 8.1.0 Option IFEQ.
    history: 8.4.0 Options IFNE, IFDEQ and IFDNE.
    key (string): SET string {'x'*length}
    key (other-string): SET other-string {'y'*length}
    example: SET m{i} x
    example: SET m{i} x EX 1000
    example (once): SET string x
    large: SET string x
""")
@command(
    "set",
    arity=-3,
    flags=_STORES | Flag.AT_ONCE,
    key_access=("RW ACCESS UPDATE VARIABLE_FLAGS",),
    find_access=_access_of_set,
)
def set_(call: Call) -> Reply:
    argv = call.argv
    if len(argv) == 3 and call.databases.listener is None:
        call.db.set_string(argv[1], argv[2])
        return OK
    name, value = argv[1], argv[2]
    options = Options(_OF_SET, argv, 3)
    given = options.read_all()
    deadline = options.deadline(call.view.now_ms)
    previous = get(call) if b"GET" in given else None
    if not CONDITIONS.isdisjoint(given):
        [condition] = CONDITIONS.intersection(given)
        record = call.db.typed(name, RecordType.STRING)
        if not holds(call, condition, given[condition], record):
            return previous
        if record is not None and b"KEEPTTL" in given:
            deadline = record.deadline
    elif b"NX" in given or b"XX" in given or b"KEEPTTL" in given:
        record = call.db.lookup(name)
        if record is None:
            if b"XX" in given:
                return previous
        elif b"NX" in given:
            return previous
        elif b"KEEPTTL" in given:
            deadline = record.deadline
    if not deadline or deadline > call.view.due_ms:
        _put(call, name, value, deadline, b"KEEPTTL" in given)
    elif call.db.delete(name):
        call.db.notify(events.EXPIRED, b"expired", name)
    return previous if b"GET" in given else OK


@manual("""
    SETNX key value
    Sets the string value of a key only when the key does not exist.
    since: 1.0.0, complexity: O(1)
    example: SETNX new{i} x
    large: SETNX string x
""")
@command("setnx", arity=3, flags=_STORES | Flag.FAST, key_access=("OW INSERT",))
def setnx(call: Call) -> Reply:
    _, name, value = call.argv
    if call.db.exists(name):
        return 0
    _set(call, name, value)
    return 1


@manual("""
    SETEX key seconds value
    Sets the string value and the expiration time in seconds of a key.
    since: 2.0.0, complexity: O(1)
    example: SETEX m{i} 1000 x
    large: SETEX string 99 x
""")
@command("setex", arity=4, flags=_STORES | Flag.AT_ONCE, key_access=("OW UPDATE",))
def setex(call: Call) -> Reply:
    _, name, seconds, value = call.argv
    _put(call, name, value, deadline_of(b"EX", seconds, call.view.now_ms, call.argv[0]))
    return OK


@manual("""
    PSETEX key milliseconds value
    Sets the string value and the expiration time in milliseconds of a key.
    since: 2.6.0, complexity: O(1)
    example: PSETEX m{i} 1000000 x
    large: PSETEX string 99999 x
""")
@command("psetex", arity=4, flags=_STORES | Flag.AT_ONCE, key_access=("OW UPDATE",))
def psetex(call: Call) -> Reply:
    _, name, milliseconds, value = call.argv
    _put(call, name, value, deadline_of(b"PX", milliseconds, call.view.now_ms, call.argv[0]))
    return OK


@manual("""
    GETSET key value
    Sets the string value of a key, and returns the previous value.
    since: 1.0.0, complexity: O(1)
    example: GETSET m{i} x
    large: GETSET string x
""")
@command("getset", arity=3, flags=_STORES | Flag.FAST, key_access=("RW ACCESS UPDATE",))
def getset(call: Call) -> Reply:
    _, name, value = call.argv
    previous = get(call)
    _set(call, name, value)
    return previous


@manual("""
    GETDEL key
    Returns the string stored at a key and deletes the key.
    since: 6.2.0, complexity: O(1)
    example: GETDEL m{i}
    large: GETDEL string
""")
@command("getdel", arity=2, flags=Flag.WRITE | Flag.NEVER_GROWS | Flag.FAST, key_access=("RW ACCESS DELETE",))
def getdel(call: Call) -> Reply:
    name = call.argv[1]
    value = get(call)
    if value is not None:
        call.db.delete(name)
        call.db.notify(events.GENERIC, b"del", name)
    return value


@manual("""
    GETEX key
        [expiration: EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | PERSIST]
    Returns the string stored at a key, and sets or removes its expiration time.
    since: 6.2.0, complexity: O(1)
    example: GETEX m{i} EX 1000
    large: GETEX string EX 99
""")
@command("getex", arity=-2, flags=Flag.WRITE | Flag.GROWS_LITTLE | Flag.FAST, key_access=("RW ACCESS UPDATE",))
def getex(call: Call) -> Reply:
    name = call.argv[1]
    options = Options(_GETEX_SYNTAX, call.argv, 2)
    given = options.read_all()
    deadline = options.deadline(call.view.now_ms)
    record = call.db.read_typed(name, RecordType.STRING)
    if record is None:
        return None
    value = whole_reply(call, record) if record.chunked else record.payload
    if deadline and deadline <= call.view.due_ms:
        call.db.remove(record)
        call.db.notify(events.EXPIRED, b"expired", name)
    elif deadline or (b"PERSIST" in given and record.deadline):
        call.db.set_deadline(record, deadline)
        call.db.notify(events.GENERIC, b"expire" if deadline else b"persist", name)
    return value


@manual("""
    MGET key...
    Returns the strings stored at several keys; null for keys that have none.
    since: 1.0.0, complexity: O(N) for N keys
    example: MGET m1 m2
    large: MGET [m{j}]
""")
@command("mget", arity=-2, flags=Flag.READONLY | Flag.FAST, keys=ALL_KEYS, key_access=("RO ACCESS",))
def mget(call: Call) -> Reply:
    records: list[Record | None] = []
    size, chunked = 0, False
    for name in call.argv[1:]:
        record = _string_or_none(call.db, name)
        records.append(record)
        if record is not None:
            size += length_of(record)
            chunked = chunked or record.chunked
            call.will_reply(size)
    if chunked:
        return list_reply(call, records)
    return [None if record is None else record.payload for record in records]


def _string_or_none(db: Database, name: bytes) -> Record | None:
    record = db.read(name)
    return record if record is not None and record.type is RecordType.STRING else None


@manual("""
    MSET <data: key value>...
    Sets the string values of several keys.
    since: 1.0.1, complexity: O(N) for N keys
    key (*): MSET [m{j} v{j}]
    example: MSET m{i} x new y
    large: MSET [m{j} v{j}]
""")
@command("mset", arity=-3, flags=_STORES | Flag.MANY_VALUES | Flag.AT_ONCE, keys=_PAIRS, key_access=("OW UPDATE",))
def mset(call: Call) -> Reply:
    argv = call.argv
    if len(argv) % 2 == 0:
        raise wrong_arity("mset")
    for at in range(1, len(argv), 2):
        _set(call, argv[at], argv[at + 1])
    return OK


@manual("""
    MSETNX <data: key value>...
    Sets the string values of several keys only when none of them exists.
    since: 1.0.1, complexity: O(N) for N keys
    example: MSETNX new{i} x
    large: MSETNX [new-m{j} new-v{j}]
""")
@command("msetnx", arity=-3, flags=_STORES | Flag.MANY_VALUES | Flag.AT_ONCE, keys=_PAIRS, key_access=("OW INSERT",))
def msetnx(call: Call) -> Reply:
    argv = call.argv
    if len(argv) % 2 == 0:
        raise wrong_arity("msetnx")
    if any(call.db.exists(name) for name in argv[1::2]):
        return 0
    for at in range(1, len(argv), 2):
        _set(call, argv[at], argv[at + 1])
    return 1


@manual("""
    MSETEX numkeys <data: key value>... [condition: NX | XX]
        [expiration: EX seconds | PX milliseconds | EXAT unix-time-seconds | PXAT unix-time-milliseconds | KEEPTTL]
    Sets the string values of several keys and one expiration time for them; with NX or XX, all of them or none.
    since: 9.1.0, complexity: O(N) for N keys
    example: MSETEX 1 m{i} x EX 1000
    large: MSETEX {n} [m{j} v{j}] XX EX 100
""")
@command(
    "msetex",
    arity=-4,
    flags=_STORES | Flag.MANY_VALUES | Flag.AT_ONCE,
    find_keys=counted_keys(1, step=2),
    key_specs=(KeySpec("OW UPDATE", index=1, counted=(0, 1, 2)),),
)
def msetex(call: Call) -> Reply:
    argv = call.argv
    end = 2 + 2 * integer_between(argv[1], 1, _MAX_PAIRS, _BAD_NUMKEYS)
    if end > len(argv):
        raise SYNTAX
    options = Options(_MSETEX_SYNTAX, argv, end)
    given = options.read_all()
    deadline = options.deadline(call.view.now_ms)
    must_exist = b"XX" in given
    if must_exist or b"NX" in given:
        for name in call.view.counted(argv[2:end:2]):
            if call.db.exists(name) != must_exist:
                return 0
    keeps = b"KEEPTTL" in given
    for at in range(2, end, 2):
        if keeps:
            record = call.db.lookup(argv[at])
            deadline = 0 if record is None else record.deadline
        _put(call, argv[at], argv[at + 1], deadline, keeps)
    return 1


_FLAGS = Flag.WRITE | Flag.DENYOOM | Flag.FAST


def _add(call: Call, step: int) -> int:
    db = call.db
    name = call.argv[1]
    number = db.add_to_string(name, step)
    if call.databases.listener is not None:
        db.notify(events.STRING, b"incrby", name)
    return number


@manual("""
    INCR key
    Increments the integer value of a key by one; a missing key counts as 0.
    since: 1.0.0, complexity: O(1)
    large: INCR new
""")
@command("incr", arity=2, flags=_FLAGS, key_access=("RW ACCESS UPDATE",))
def incr(call: Call) -> Reply:
    return _add(call, 1)


@manual("""
    DECR key
    Decrements the integer value of a key by one; a missing key counts as 0.
    since: 1.0.0, complexity: O(1)
    large: DECR new
""")
@command("decr", arity=2, flags=_FLAGS, key_access=("RW ACCESS UPDATE",))
def decr(call: Call) -> Reply:
    return _add(call, -1)


@manual("""
    INCRBY key increment:integer
    Increments the integer value of a key by a number; a missing key counts as 0.
    since: 1.0.0, complexity: O(1)
    large: INCRBY new 1
""")
@command("incrby", arity=3, flags=_FLAGS, key_access=("RW ACCESS UPDATE",))
def incrby(call: Call) -> Reply:
    return _add(call, read_integer(call.argv[2]))


@manual("""
    DECRBY key decrement:integer
    Decrements the integer value of a key by a number; a missing key counts as 0.
    since: 1.0.0, complexity: O(1)
    large: DECRBY new 1
""")
@command("decrby", arity=3, flags=_FLAGS, key_access=("RW ACCESS UPDATE",))
def decrby(call: Call) -> Reply:
    step = read_integer(call.argv[2])
    if step == INT64_MIN:
        raise RedisError(b"ERR decrement would overflow")
    return _add(call, -step)


@manual("""
    INCRBYFLOAT key increment:double
    Increments the floating-point value of a key by a number; a missing key counts as 0.
    since: 2.6.0, complexity: O(1)
    large: INCRBYFLOAT new 1
""")
@command("incrbyfloat", arity=3, flags=_FLAGS, key_access=("RW ACCESS UPDATE",))
def incrbyfloat(call: Call) -> Reply:
    _, name, increment = call.argv
    record = call.db.typed(name, RecordType.STRING)
    number = long_double.parse(number_in(call.view, record) if record is not None else b"0")
    step = long_double.parse(increment)
    if number is None or step is None:
        raise NOT_A_FLOAT
    total = number + step
    if total.infinite:
        raise RedisError(b"ERR increment would produce NaN or Infinity")
    text = total.text()
    if record is None:
        call.db.store(name, RecordType.STRING, text)
    else:
        call.db.rewrite(record, text)
    call.db.notify(events.STRING, b"incrbyfloat", name)
    return text
