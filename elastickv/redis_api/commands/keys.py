"""Commands for keys of any type: DEL, RENAME, COPY, SCAN, EXPIRE, TTL and others. OBJECT, DUMP and RESTORE are in
`key_objects`.

The leader converts a relative time to an absolute deadline in milliseconds. A deadline that is not in the future
deletes the key.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from contextlib import contextmanager
from functools import partial
from itertools import pairwise
from typing import Final

from elastickv.redis_api.codecs import glob
from elastickv.redis_api.codecs.arguments import INT64_MIN
from elastickv.redis_api.codecs.arguments import integer as read_integer
from elastickv.redis_api.codecs.errors import DB_OUT_OF_RANGE, NO_SUCH_KEY, SAME_OBJECT, RedisError
from elastickv.redis_api.codecs.options import Options, Syntax, deadline_of, is_over_at_once, time_of
from elastickv.redis_api.codecs.replies import OK, Simple
from elastickv.redis_api.commands import scan_options
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import ALL_KEYS, COMMANDS, NO_KEYS, Flag, KeySpan, Reply
from elastickv.redis_api.values import events, key_scans
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.kinds import KINDS
from elastickv.redis_api.values.records import Record

command = partial(COMMANDS.command, group="generic")

_TWO_KEYS: Final = KeySpan(1, 2, 1)
_COPY_SYNTAX: Final = Syntax("REPLACE", "DB number")
_TYPES: Final = {type: Simple(kind.type_name(type)) for type, kind in KINDS.items()}
_NO_TYPE: Final = Simple(b"none")


@manual("""
    DEL key...
    Deletes keys, and returns how many existed.
    since: 1.0.0, complexity: O(N) for N keys; large values are removed in the background
    example: DEL m{i}
    example (once): DEL string
    example (once): DEL hash
    example (once): DEL zset
    example (once): DEL stream
    large: DEL [m{j}]
    large: DEL hash

    UNLINK key...
    Deletes keys, as DEL does, and returns how many existed.
    since: 4.0.0, complexity: O(N) for N keys
    example: UNLINK m{i}
    example (once): UNLINK list
    large: UNLINK [m{j}]
""")
@command("del", arity=-2, flags=Flag.WRITE | Flag.NEVER_GROWS | Flag.AT_ONCE, keys=ALL_KEYS, key_access=("RM DELETE",))
@command("unlink", arity=-2, flags=Flag.WRITE | Flag.NEVER_GROWS | Flag.FAST, keys=ALL_KEYS, key_access=("RM DELETE",))
def delete(call: Call) -> Reply:
    db = call.db
    deleted = 0
    for name in call.argv[1:]:
        if db.delete(name):
            db.notify(events.GENERIC, b"del", name)
            deleted += 1
    return deleted


@manual("""
    EXISTS key...
    Returns how many of the keys exist; a key that is given twice counts twice.
    since: 1.0.0, complexity: O(N) for N keys
    history: 3.0.3 Takes several keys.
    example: EXISTS string
    large: EXISTS [m{j}]
""")
@command("exists", arity=-2, flags=Flag.READONLY | Flag.FAST, keys=ALL_KEYS, key_access=("RO",))
def exists(call: Call) -> Reply:
    peek = call.db.peek
    return sum(peek(name) is not None for name in call.argv[1:])


@manual("""
    TOUCH key...
    Returns how many of the keys exist, and updates their time of last access.
    since: 3.2.1, complexity: O(N) for N keys
    example: TOUCH m1
    large: TOUCH [m{j}]
""")
@command("touch", arity=-2, flags=Flag.READONLY | Flag.FAST | Flag.AT_ONCE, keys=ALL_KEYS, key_access=("RO",))
def touch(call: Call) -> Reply:
    read = call.db.read
    return sum(read(name) is not None for name in call.argv[1:])


@manual("""
    TYPE key
    Returns the type of the value stored at a key.
    since: 1.0.0, complexity: O(1)
    example: TYPE string
    large: TYPE hash
""")
@command("type", arity=2, flags=Flag.READONLY | Flag.FAST, key_access=("RO",))
def type_(call: Call) -> Reply:
    record = call.db.peek(call.argv[1])
    return _TYPES[record.type] if record is not None else _NO_TYPE


@manual("""
    RENAME key newkey#1
    Renames a key, and overwrites the destination.
    since: 1.0.0, complexity: O(1)
    example: RENAME string new ; RENAME new string
    large: RENAME hash new
""")
@command(
    "rename",
    arity=3,
    flags=Flag.WRITE | Flag.GROWS_LITTLE | Flag.AT_ONCE,
    keys=_TWO_KEYS,
    key_access=("RW ACCESS DELETE", "OW UPDATE"),
)
def rename(call: Call) -> Reply:
    _, old, new = call.argv
    db = call.db
    record = db.lookup(old)
    if record is None:
        raise NO_SUCH_KEY
    if old != new:
        _rename(db, record, old, new)
    return OK


@contextmanager
def replacing(db: Database, key: bytes) -> Iterator[None]:
    """Publish the event `new` after the block has overwritten `key`, because the replacement counts as a new key."""
    existed = db.databases.listener is not None and db.exists(key)
    yield
    if existed:
        db.notify(events.NEW, b"new", key)


def _rename(db: Database, record: Record, old: bytes, new: bytes) -> None:
    with replacing(db, new):
        db.store_record(new, record)
    db.remove(record, keep_elements=True)
    db.notify(events.GENERIC, b"rename_from", old)
    db.notify(events.GENERIC, b"rename_to", new)


@manual("""
    RENAMENX key newkey#1
    Renames a key only when the new name does not exist.
    since: 1.0.0, complexity: O(1)
    history: 3.2.0 Renaming a key to its own name is not an error any more.
    large: RENAMENX hash new
""")
@command(
    "renamenx",
    arity=3,
    flags=Flag.WRITE | Flag.GROWS_LITTLE | Flag.FAST,
    keys=_TWO_KEYS,
    key_access=("RW ACCESS DELETE", "OW INSERT"),
)
def renamenx(call: Call) -> Reply:
    _, old, new = call.argv
    db = call.db
    record = db.lookup(old)
    if record is None:
        raise NO_SUCH_KEY
    if old == new or db.exists(new):
        return 0
    _rename(db, record, old, new)
    return 1


def _database(call: Call, text: bytes) -> Database:
    number = read_integer(text)
    if not -(1 << 31) <= number < 1 << 31:
        raise RedisError(b"ERR value is out of range, value must between -2147483648 and 2147483647")
    if not 0 <= number < len(call.databases.numbered):
        raise DB_OUT_OF_RANGE
    return call.databases.numbered[number]


@manual("""
    COPY source destination#1 [DB destination-db:integer] [REPLACE]
    Copies the value and expiration time of a key to another key.
    since: 6.2.0, complexity: O(N) for a collection of N elements, or a string of N bytes
    example: COPY m1 new{i}
    large: COPY <set|hash|zset|list|stream|string> new
""")
@command(
    "copy",
    arity=-3,
    flags=Flag.WRITE | Flag.DENYOOM,
    keys=_TWO_KEYS,
    key_access=("RO ACCESS", "OW UPDATE"),
    find_databases=lambda argv: [word for before, word in pairwise(argv[3:]) if before.upper() == b"DB"],
)
def copy(call: Call) -> Reply:
    argv = call.argv
    _, source, destination = argv[:3]
    target = call.db
    options = Options(_COPY_SYNTAX, argv, 3)
    while option := options.next():
        if option == b"DB":
            target = _database(call, options.value)
    if target is call.db and source == destination:
        raise SAME_OBJECT
    record = call.db.read(source)
    if record is None or (b"REPLACE" not in options.given and target.exists(destination)):
        return 0
    with replacing(target, destination):
        KINDS[record.type].copy(target, destination, record)
    target.notify(events.GENERIC, b"copy_to", destination)
    return 1


@manual("""
    MOVE key db:integer
    Moves a key to another database, unless it exists there.
    since: 1.0.0, complexity: O(1)
    example: MOVE string 1 ; SELECT 1 ; MOVE string 0 ; SELECT 0
    large: MOVE hash 1
""")
@command(
    "move",
    arity=3,
    flags=Flag.WRITE | Flag.GROWS_LITTLE | Flag.FAST,
    key_access=("RW ACCESS UPDATE",),
    find_databases=lambda argv: argv[2:3],
)
def move(call: Call) -> Reply:
    _, name, number = call.argv
    target = _database(call, number)
    if target is call.db:
        raise SAME_OBJECT
    record = call.db.lookup(name)
    if record is None or target.exists(name):
        return 0
    target.store_record(name, record)
    call.db.remove(record, keep_elements=True)
    call.db.notify(events.GENERIC, b"move_from", name)
    target.notify(events.GENERIC, b"move_to", name)
    return 1


@manual("""
    KEYS pattern
    Returns all keys that match a pattern.
    since: 1.0.0, complexity: O(N) for N keys in the database
    example: KEYS m1
    large: KEYS *
    large: KEYS *a*b*c*d*
""")
@command("keys", arity=2, flags=Flag.READONLY, keys=NO_KEYS, categories=("dangerous",))
def keys(call: Call) -> Reply:
    pattern = glob.checked(call.argv[1])
    if glob.literal(pattern) is None:
        call.view.will_read(call.db.size)
    if pattern == b"*":
        return [name for name, _ in key_scans.records(call.db)]
    only = glob.literal(pattern)
    if only is not None:
        return [only] if call.db.exists(only) else []
    return [name for name, _ in key_scans.records(call.db, matches=glob.matcher(pattern))]


@manual("""
    SCAN cursor:integer [MATCH pattern] [COUNT count] [TYPE type]@6.0.0
    Iterates over the keys of the database; the cursor 0 begins and ends the iteration.
    since: 2.8.0, complexity: O(1) for a call, O(N) for a complete iteration over N keys
    history: 6.0.0 Option TYPE.
    example: SCAN 0
    example (varies): SCAN 0 MATCH m1* COUNT 100
    example (varies): SCAN 0 TYPE string COUNT 100
    example (varies): SCAN 0 TYPE STRING COUNT 100
    large (varies): SCAN 0 COUNT {n}
    large (varies): SCAN 0 COUNT {n} MATCH none
""")
@command("scan", arity=-2, flags=Flag.READONLY, keys=NO_KEYS)
def scan(call: Call) -> Reply:
    """Returns some of the keys and the next cursor. The cursor 0 begins and ends the iteration.

    The cursor is a position in the hash order of the keys, so it is valid on every node and at any time.
    """
    argv = call.argv
    at = scan_options.cursor(argv[1])
    following, names = scan_keys(call, at, scan_options.scan_options(argv[2:], with_type=True))
    return [b"%d" % following, names]


def scan_keys(call: Call, at: int, options: scan_options.ScanOptions) -> tuple[int, list[bytes]]:
    """Return the next position, and the keys from the position `at` on that fit the options."""
    following, found = key_scans.scan_step(call.db, at, options.count, options.matches)
    if options.type is not None:
        found = [(name, record) for name, record in found if _TYPES[record.type].text.lower() == options.type]
    return following, [name for name, _ in found]


@manual("""
    RANDOMKEY
    Returns a random key of the database.
    since: 1.0.0, complexity: O(1)
    example: RANDOMKEY
    large: RANDOMKEY
""")
@command("randomkey", arity=1, flags=Flag.READONLY, keys=NO_KEYS)
def randomkey(call: Call) -> Reply:
    return key_scans.random_key(call.db)


_CONDITIONS: Final = frozenset((b"NX", b"XX", b"GT", b"LT"))
_ABSENT: Final = -2
_NO_DEADLINE: Final = -1


def _expire(option: bytes, call: Call) -> Reply:
    argv = call.argv
    conditions = expiry_conditions(argv[3:])
    deadline = deadline_of(option, argv[2], call.view.now_ms, argv[0], INT64_MIN)
    record = call.db.lookup(argv[1])
    if record is None or not conditions_hold(conditions, record.deadline, deadline):
        return 0
    if is_over_at_once(option, deadline, call.view.now_ms, call.view.due_ms):
        call.db.remove(record)
        call.db.notify(events.GENERIC, b"del", argv[1])
    else:
        call.db.set_deadline(record, deadline)
        call.db.notify(events.GENERIC, b"expire", argv[1])
    return 1


def expiry_conditions(words: Iterable[bytes]) -> set[bytes]:
    """Parse NX, XX, GT and LT."""
    conditions: set[bytes] = set()
    for text in words:
        option = text.upper()
        if option not in _CONDITIONS:
            raise RedisError(b"ERR Unsupported option %b" % text.partition(b"\0")[0])
        conditions.add(option)
    if b"NX" in conditions and len(conditions) > 1:
        raise RedisError(b"ERR NX and XX, GT or LT options at the same time are not compatible")
    if b"GT" in conditions and b"LT" in conditions:
        raise RedisError(b"ERR GT and LT options at the same time are not compatible")
    return conditions


def conditions_hold(conditions: set[bytes], present: int, deadline: int) -> bool:
    """Whether the conditions of EXPIRE hold. For GT and LT, no deadline counts as infinitely far away."""
    if b"NX" in conditions and present:
        return False
    if b"XX" in conditions and not present:
        return False
    if b"GT" in conditions and (not present or deadline <= present):
        return False
    return not (b"LT" in conditions and present and deadline >= present)


manual("""
    EXPIRE key seconds [condition: NX | XX | GT | LT]@7.0.0
    Sets the expiration time of a key in seconds.
    since: 1.0.0, complexity: O(1)
    history: 7.0.0 Options NX, XX, GT and LT.
    example: EXPIRE string 100{i}
    large: EXPIRE hash 100

    PEXPIRE key milliseconds [condition: NX | XX | GT | LT]@7.0.0
    Sets the expiration time of a key in milliseconds.
    since: 2.6.0, complexity: O(1)
    history: 7.0.0 Options NX, XX, GT and LT.
    example: PEXPIRE string 100000{i}
    large: PEXPIRE hash 99999

    EXPIREAT key unix-time-seconds [condition: NX | XX | GT | LT]@7.0.0
    Sets the expiration time of a key to a Unix timestamp in seconds.
    since: 1.2.0, complexity: O(1)
    history: 7.0.0 Options NX, XX, GT and LT.
    example: EXPIREAT string 400000000{i}
    large: EXPIREAT hash 1

    PEXPIREAT key unix-time-milliseconds [condition: NX | XX | GT | LT]@7.0.0
    Sets the expiration time of a key to a Unix timestamp in milliseconds.
    since: 2.6.0, complexity: O(1)
    history: 7.0.0 Options NX, XX, GT and LT.
    example: PEXPIREAT string 400000000000{i}
    large: PEXPIREAT hash 1
""")
for _name, _option in (("expire", b"EX"), ("pexpire", b"PX"), ("expireat", b"EXAT"), ("pexpireat", b"PXAT")):
    command(_name, arity=-3, flags=Flag.WRITE | Flag.GROWS_LITTLE | Flag.FAST, key_access=("RW UPDATE",))(
        partial(_expire, _option)
    )


@manual("""
    PERSIST key
    Removes the expiration time of a key.
    since: 2.2.0, complexity: O(1)
    example: EXPIRE string 1000 ; PERSIST string
    large: PERSIST hash
""")
@command("persist", arity=2, flags=Flag.WRITE | Flag.GROWS_LITTLE | Flag.FAST, key_access=("RW UPDATE",))
def persist(call: Call) -> Reply:
    record = call.db.lookup(call.argv[1])
    if record is None or not record.deadline:
        return 0
    call.db.set_deadline(record, 0)
    call.db.notify(events.GENERIC, b"persist", call.argv[1])
    return 1


def _time(option: bytes, call: Call) -> int:
    """The remaining time of the key or its deadline, _NO_DEADLINE or _ABSENT."""
    record = call.db.peek(call.argv[1])
    if record is None:
        return _ABSENT
    return time_of(option, record.deadline, call.view.now_ms) if record.deadline else _NO_DEADLINE


manual("""
    TTL key
    Returns the remaining time of a key in seconds; -1 when it does not expire, -2 when it does not exist.
    since: 1.0.0, complexity: O(1)
    history: 2.8.0 -2 for a key that does not exist.
    example: TTL string
    large: TTL hash

    PTTL key
    Returns the remaining time of a key in milliseconds; -1 when it does not expire, -2 when it does not exist.
    since: 2.6.0, complexity: O(1)
    history: 2.8.0 -2 for a key that does not exist.
    large: PTTL hash

    EXPIRETIME key
    Returns the expiration time of a key as a Unix timestamp in seconds; -1 when it does not expire, -2 when it does not
        exist.
    since: 7.0.0, complexity: O(1)
    large: EXPIRETIME hash

    PEXPIRETIME key
    Returns the expiration time of a key as a Unix timestamp in milliseconds; -1 when it does not expire, -2 when it
        does not exist.
    since: 7.0.0, complexity: O(1)
    large: PEXPIRETIME hash
""")
for _name, _option in (("ttl", b"EX"), ("pttl", b"PX"), ("expiretime", b"EXAT"), ("pexpiretime", b"PXAT")):
    command(_name, arity=2, flags=Flag.READONLY | Flag.FAST, key_access=("RO ACCESS",))(partial(_time, _option))
