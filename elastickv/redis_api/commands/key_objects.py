"""OBJECT, DUMP and RESTORE.

OBJECT ENCODING returns the encoding that Redis would use. Accesses for IDLETIME and FREQ are recorded only while an
eviction policy needs them.
"""

from __future__ import annotations

from collections import deque
from functools import partial
from typing import Any, Final

from elastickv.kv.views.fixed_view import FixedView
from elastickv.redis_api.codecs import rdb
from elastickv.redis_api.codecs.arguments import integer as read_integer
from elastickv.redis_api.codecs.errors import BUSY_KEY, RedisError, require_format
from elastickv.redis_api.codecs.options import Options, Syntax
from elastickv.redis_api.codecs.pieces import Pieces
from elastickv.redis_api.codecs.rdb_foreign import Unsupported
from elastickv.redis_api.codecs.replies import OK
from elastickv.redis_api.commands.help import container
from elastickv.redis_api.commands.keys import replacing
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.modules import HOW_TO_TURN_ON
from elastickv.redis_api.table.registry import COMMANDS, Flag, KeySpan, Reply
from elastickv.redis_api.values import events, rdb_saving, rdb_values
from elastickv.redis_api.values.accesses import LfuAccesses, LruAccesses
from elastickv.redis_api.values.kinds import KINDS
from elastickv.redis_api.values.records import RecordType

command = partial(COMMANDS.command, group="generic")

_KEY_AFTER_SUBCOMMAND: Final = KeySpan(2, 2, 1)
_RESTORE_SYNTAX: Final = Syntax("REPLACE", "ABSTTL", "IDLETIME seconds | FREQ frequency")
_COMPACT_BYTES: Final = 32 << 10
"""DUMP encodes and compresses collections up to this size as Redis does, which is much slower."""

_TOO_LARGE: Final = (
    b"ERR the value has more than the %d bytes that are allowed (--raftMaxEntryBytes); nothing was done. "
    b"`elastickv import` writes larger values"
)
_UNSUPPORTED: Final = b"ERR Bad data format: the payload for the key '%b' is %b, which is not supported"
_NO_TIMES: Final = RedisError(
    b"ERR Idle times are not tracked while maxmemory-policy is noeviction."
    b" Other policies evict nothing either while maxmemory is 0."
)
_SWITCH: Final = (
    b" not tracked. Please note that when switching between policies at runtime LRU and LFU data will take some time to"
    b" adjust."
)


manual("""
    OBJECT
    A container for object introspection commands.
    since: 2.2.3, complexity: depends on the subcommand

    OBJECT HELP
    Lists the subcommands.
    since: 6.2.0, complexity: O(1)
    help:
    OBJECT <subcommand> [<arg> [value] [opt] ...]. Subcommands are:
    ENCODING <key>
        Return how the value at <key> is represented.
    FREQ <key>
        Return the access frequency index of the key <key>. The returned integer is
        proportional to the logarithm of the recent access frequency of the key.
    HELP
        Print this help.
    IDLETIME <key>
        Return the idle time of the key <key>, that is the approximated number of
        seconds elapsed since the last access to the key.
    REFCOUNT <key>
        Return the number of references to the value at <key>.
""")
container("object", group="generic")


@manual("""
    OBJECT ENCODING key
    Returns the internal encoding of the value stored at a key.
    since: 2.2.3, complexity: O(1)
    example: OBJECT ENCODING string
    large (varies): OBJECT ENCODING hash
""")
@command("object|encoding", arity=3, flags=Flag.READONLY, keys=_KEY_AFTER_SUBCOMMAND, key_access=("RO",))
def object_encoding(call: Call) -> Reply:
    record = call.db.peek(call.argv[2])
    return None if record is None else KINDS[record.type].encoding(call.db, record)


@manual("""
    OBJECT REFCOUNT key
    Returns the number of references to the value stored at a key.
    since: 2.2.3, complexity: O(1)
    large: OBJECT REFCOUNT hash
""")
@command("object|refcount", arity=3, flags=Flag.READONLY, keys=_KEY_AFTER_SUBCOMMAND, key_access=("RO",))
def object_refcount(call: Call) -> Reply:
    return None if call.db.peek(call.argv[2]) is None else 1


@manual("""
    OBJECT IDLETIME key
    Returns the time in seconds since the last access to a key. It requires an eviction policy other than LFU.
    since: 2.2.3, complexity: O(1)
    example (may fail, varies): OBJECT IDLETIME hash
    large (varies): OBJECT IDLETIME hash
""")
@command("object|idletime", arity=3, flags=Flag.READONLY | Flag.AT_ONCE, keys=_KEY_AFTER_SUBCOMMAND, key_access=("RO",))
def object_idletime(call: Call) -> Reply:
    if call.db.peek(call.argv[2]) is None:
        return None
    accesses = call.databases.eviction.accesses
    if isinstance(accesses, LruAccesses):
        return accesses.idle_seconds(call.db.physical(call.argv[2]))
    raise _NO_TIMES if accesses is None else RedisError(b"ERR An LFU maxmemory policy is selected, idle time" + _SWITCH)


@manual("""
    OBJECT FREQ key
    Returns the logarithmic access frequency counter of a key. It requires an LFU eviction policy.
    since: 4.0.0, complexity: O(1)
    example (may fail, varies): OBJECT FREQ hash
    large (varies): OBJECT FREQ hash
""")
@command("object|freq", arity=3, flags=Flag.READONLY | Flag.AT_ONCE, keys=_KEY_AFTER_SUBCOMMAND, key_access=("RO",))
def object_freq(call: Call) -> Reply:
    if call.db.peek(call.argv[2]) is None:
        return None
    accesses = call.databases.eviction.accesses
    if isinstance(accesses, LfuAccesses):
        return accesses.counter(call.db.physical(call.argv[2]))
    raise RedisError(b"ERR An LFU maxmemory policy is not selected, access frequency" + _SWITCH)


@manual("""
    DUMP key
    Returns the value stored at a key in the serialization format of Redis.
    since: 2.6.0, complexity: O(N) for a value of N bytes
    example: DUMP m1
    large: DUMP <set|hash|zset|list|stream|string>
""")
@command("dump", arity=2, flags=Flag.READONLY, key_access=("RO ACCESS",))
def dump(call: Call) -> Reply:
    record = call.db.read(call.argv[1])
    if record is None:
        return None
    kind = KINDS[record.type]
    if payload := kind.dump_if_small(call.db, record, _COMPACT_BYTES):
        return payload
    pieces = rdb_saving.payload_pieces(call.db, record, call.state.rdb_dialect)
    size = sum(map(len, pieces))
    if kind.has_deadlines(pieces[0][0]) or size > _COMPACT_BYTES:
        if isinstance(call.view, FixedView):  # a job, whose reply is never copied as a whole
            return Pieces(deque((b"$%d\r\n" % size, *pieces, b"\r\n")))
        return b"".join(pieces)
    return rdb_values.dump(record.type, kind.encoding(call.db, record), kind.load(call.db, record), call.view.pause)


@manual("""
    RESTORE key ttl:integer serialized-value [REPLACE]@3.0.0 [ABSTTL]@5.0.0 [IDLETIME seconds]@5.0.0
        [FREQ frequency:integer]@5.0.0
    Creates a key from a value that DUMP returned, on this server or on a Redis server.
    since: 2.6.0, complexity: O(N) for a value of N bytes
    history: 3.0.0 Option REPLACE.
    history: 5.0.0 Option ABSTTL.
    history: 5.0.0 Options IDLETIME and FREQ.
    large: EVAL "return redis.call('RESTORE', KEYS[2], 0, redis.call('DUMP', KEYS[1]))" 2
        <set|hash|zset|list|stream|string> new
""")
@command(
    "restore",
    arity=-4,
    flags=Flag.WRITE | Flag.DENYOOM,
    categories=("dangerous",),
    key_access=("OW UPDATE",),
)
def restore(call: Call) -> Reply:
    _, name, ttl_text, payload = call.argv[:4]
    idle = frequency = None
    options = Options(_RESTORE_SYNTAX, call.argv, 4)
    while option := options.next():
        if option == b"IDLETIME" and (idle := read_integer(options.value)) < 0:
            raise RedisError(b"ERR Invalid IDLETIME value, must be >= 0")
        if option == b"FREQ" and not 0 <= (frequency := read_integer(options.value)) <= 255:
            raise RedisError(b"ERR Invalid FREQ value, must be >= 0 and <= 255")
    if b"REPLACE" not in options.given and call.db.exists(name):
        raise BUSY_KEY
    ttl = read_integer(ttl_text)
    if ttl < 0:
        raise RedisError(b"ERR Invalid TTL value, must be >= 0")
    type, value = _restored(call, payload)
    require_format(call.view.format_version, KINDS[type].format_version, f"the type {type.name.lower()}")
    if KINDS[type].module and not call.state.routes.has_modules:
        raise RedisError(b"ERR the payload has the type %b, but %b" % (KINDS[type].type_name(type), HOW_TO_TURN_ON))
    deadline = ttl if b"ABSTTL" in options.given or not ttl else ttl + call.view.now_ms
    # In Redis, a sum beyond 63 bits wraps around to the distant past.
    if deadline and (deadline <= call.view.due_ms or deadline >= 1 << 63):
        if call.db.delete(name):
            call.db.notify(events.GENERIC, b"del", name)
    else:
        with replacing(call.db, name):
            KINDS[type].save(call.db, name, value, deadline)
        accesses = call.databases.eviction.accesses
        if isinstance(accesses, LruAccesses) and idle is not None:
            accesses.set_idle(call.db.physical(name), idle)
        elif isinstance(accesses, LfuAccesses) and frequency is not None:
            accesses.set_counter(call.db.physical(name), frequency)
        call.db.notify(events.GENERIC, b"restore", name)
    return OK


def _restored(call: Call, payload: bytes) -> tuple[RecordType, Any]:
    try:
        return rdb_values.restore(payload, call.view.pause, call.view.most_bytes)
    except rdb.WrongFooter:
        raise RedisError(b"ERR DUMP payload version or checksum are wrong") from None
    except rdb.TooLarge:
        raise RedisError(_TOO_LARGE % call.view.most_bytes) from None
    except Unsupported as error:
        raise RedisError(_UNSUPPORTED % (call.argv[1][:128], str(error).encode())) from None
    except rdb.BadFormat:
        raise RedisError(b"ERR Bad data format") from None
