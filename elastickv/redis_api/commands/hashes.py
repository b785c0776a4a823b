"""Hash commands. Those for the deadlines of fields are in `hash_deadlines`."""

from __future__ import annotations

from functools import partial
from typing import Final

from elastickv.redis_api.codecs import long_double
from elastickv.redis_api.codecs.arguments import INT64_MAX, INT64_MIN, MAX_DRAWS, draw_options
from elastickv.redis_api.codecs.arguments import integer as read_integer
from elastickv.redis_api.codecs.errors import NOT_A_FLOAT, OUT_OF_RANGE, OVERFLOW, RedisError, wrong_arity
from elastickv.redis_api.codecs.replies import OK
from elastickv.redis_api.commands import scan_options
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import COMMANDS, Flag, KeySpan, Reply
from elastickv.redis_api.values import events
from elastickv.redis_api.values.hash import hashes
from elastickv.redis_api.values.hash.hashes import ExpiringHash, Hash
from elastickv.thresholds import THRESHOLDS

command = partial(COMMANDS.command, group="hash")

_WRITE: Final = Flag.WRITE | Flag.DENYOOM | Flag.FAST
_READ: Final = Flag.READONLY | Flag.FAST


def _note_edit(call: Call, found: Hash | None, fields: list[bytes]) -> None:
    """Tell the search indexes which fields have changed. This skips a hash with field deadlines, whose index row also
    depends on the deadlines of its other fields."""
    if found is not None and not isinstance(found, ExpiringHash) and len(fields) <= THRESHOLDS.few_hash_words:
        call.db.note_edit(fields)


def _set(call: Call, name: bytes, pairs: list[bytes]) -> int:
    """Set fields; create the hash if it does not exist. Returns the number of new fields."""
    db = call.db
    found = hashes.find(db, name)
    added = hashes.create(db, name, pairs) if found is None else found.update(pairs)
    if call.databases.unindexed:
        _note_edit(call, found, pairs[::2])
    if call.databases.listener is not None:
        db.notify(events.HASH, b"hset", name)
    return added


@manual("""
    HSET key <data: field value>...
    Sets fields of a hash, and returns how many are new.
    since: 2.0.0, complexity: O(N) for N fields
    history: 4.0.0 Takes several fields.
    key (hash): HSET hash [m{j} v{j}]
    example: HSET hash new{i} x
    example: HEXPIRE hash 1000 FIELDS {n} [m{j}] => HSET hash m{i} x
    large: HSET new [m{j} v{j}]
    large: HSET hash [m{j} v{j}]
""")
@command("hset", arity=-4, flags=_WRITE | Flag.MANY_VALUES, key_access=("RW UPDATE",), members=KeySpan(2, -1, 2))
def hset(call: Call) -> Reply:
    argv = call.argv
    if len(argv) % 2:
        raise wrong_arity("hset")
    return _set(call, argv[1], argv[2:])


@manual("""
    HMSET key <data: field value>...
    Sets fields of a hash.
    since: 2.0.0, complexity: O(N) for N fields
    example: HMSET hash new{i} x
    large: HMSET new [m{j} v{j}]
""")
@command("hmset", arity=-4, flags=_WRITE | Flag.MANY_VALUES, key_access=("RW UPDATE",), members=KeySpan(2, -1, 2))
def hmset(call: Call) -> Reply:
    argv = call.argv
    if len(argv) % 2:
        raise wrong_arity("hmset")
    _set(call, argv[1], argv[2:])
    return OK


@manual("""
    HSETNX key field value
    Sets a field of a hash only when it does not exist.
    since: 2.0.0, complexity: O(1)
    large: HSETNX hash new 1
""")
@command("hsetnx", arity=4, flags=_WRITE, key_access=("RW INSERT",), members=KeySpan(2, 2))
def hsetnx(call: Call) -> Reply:
    _, name, field, value = call.argv
    db = call.db
    found = hashes.find(db, name)
    if found is None:
        hashes.create(db, name, [field, value])
    elif found.get(field) is not None:
        return 0
    else:
        found.update([field, value])
        _note_edit(call, found, [field])
    db.notify(events.HASH, b"hset", name)
    return 1


@manual("""
    HGET key field
    Returns the value of a field in a hash.
    since: 2.0.0, complexity: O(1)
    example: HGET hash m{i}
    large: HGET hash m1
""")
@command("hget", arity=3, flags=_READ, key_access=("RO ACCESS",))
def hget(call: Call) -> Reply:
    _, name, field = call.argv
    found = hashes.find(call.db, name, reads=True)
    return None if found is None else found.get(field)


@manual("""
    HMGET key field...
    Returns the values of fields in a hash; null for fields that do not exist.
    since: 2.0.0, complexity: O(N) for N fields
    example: HMGET hash m1 m2
    large: HMGET hash [m{j}]
""")
@command("hmget", arity=-3, flags=_READ, key_access=("RO ACCESS",), members=KeySpan(2, -1))
def hmget(call: Call) -> Reply:
    fields = call.argv[2:]
    found = hashes.read(call.db, call.argv[1])
    return [None] * len(fields) if found is None else [found.get(field) for field in fields]


@manual("""
    HGETALL key
    Returns all fields and values of a hash.
    since: 2.0.0, complexity: O(N) for a hash of N fields
    large: HGETALL hash
""")
@command("hgetall", arity=2, flags=Flag.READONLY, key_access=("RO ACCESS",))
def hgetall(call: Call) -> Reply:
    found = hashes.read(call.db, call.argv[1])
    return {} if found is None else found.all()


@manual("""
    HKEYS key
    Returns all fields of a hash.
    since: 2.0.0, complexity: O(N) for a hash of N fields
    large: HKEYS hash
""")
@command("hkeys", arity=2, flags=Flag.READONLY, key_access=("RO ACCESS",))
def hkeys(call: Call) -> Reply:
    found = hashes.read(call.db, call.argv[1])
    return [] if found is None else [field for field, _ in found.items()]


@manual("""
    HVALS key
    Returns all values of a hash.
    since: 2.0.0, complexity: O(N) for a hash of N fields
    large: HVALS hash
""")
@command("hvals", arity=2, flags=Flag.READONLY, key_access=("RO ACCESS",))
def hvals(call: Call) -> Reply:
    found = hashes.read(call.db, call.argv[1])
    return [] if found is None else [value for _, value in found.items()]


@manual("""
    HDEL key field...
    Deletes fields of a hash, and returns how many existed. A hash without fields is deleted.
    since: 2.0.0, complexity: O(N) for N fields
    history: 2.4.0 Takes several fields.
    example: HDEL hash m{i}
    large: HDEL hash [m{j}]
""")
@command(
    "hdel", arity=-3, flags=Flag.WRITE | Flag.NEVER_GROWS | Flag.FAST, key_access=("RW DELETE",), members=KeySpan(2, -1)
)
def hdel(call: Call) -> Reply:
    found = hashes.find(call.db, call.argv[1])
    return 0 if found is None else delete_fields(call, found, call.argv[2:])


def delete_fields(call: Call, found: Hash, fields: list[bytes]) -> int:
    """Delete fields of the command's hash, with the events of HDEL. Returns how many existed."""
    name = call.argv[1]
    before = len(found)
    deleted = found.delete(fields)
    if deleted:
        _note_edit(call, found, fields)
        call.db.notify(events.HASH, b"hdel", name)
        if deleted == before:
            call.db.notify(events.GENERIC, b"del", name)
    return deleted


@manual("""
    HEXISTS key field
    Returns whether a field exists in a hash.
    since: 2.0.0, complexity: O(1)
    large: HEXISTS hash m1
""")
@command("hexists", arity=3, flags=_READ, key_access=("RO",))
def hexists(call: Call) -> Reply:
    found = hashes.read(call.db, call.argv[1])
    return int(found is not None and found.get(call.argv[2]) is not None)


@manual("""
    HLEN key
    Returns the number of fields in a hash.
    since: 2.0.0, complexity: O(1)
    example: HEXPIRE hash 1000 FIELDS {n} [m{j}] => HLEN hash
    large: HLEN hash
""")
@command("hlen", arity=2, flags=_READ, key_access=("RO",))
def hlen(call: Call) -> Reply:
    found = hashes.read(call.db, call.argv[1])
    return 0 if found is None else len(found)


@manual("""
    HSTRLEN key field
    Returns the length of the value of a field in a hash.
    since: 3.2.0, complexity: O(1)
    large: HSTRLEN hash m1
""")
@command("hstrlen", arity=3, flags=_READ, key_access=("RO",))
def hstrlen(call: Call) -> Reply:
    found = hashes.read(call.db, call.argv[1])
    return len(found.get(call.argv[2]) or b"") if found is not None else 0


_NO_INTEGER: Final = RedisError(b"ERR hash value is not an integer")
_NO_FLOAT: Final = RedisError(b"ERR hash value is not a float")


def _put(call: Call, found: Hash | None, field: bytes, value: bytes, event: bytes) -> None:
    name = call.argv[1]
    if found is None:
        hashes.create(call.db, name, [field, value])
    elif isinstance(found, ExpiringHash):
        found.set(field, value, found.deadline(field) or 0)
        found.save()
    else:
        found.update([field, value])
        _note_edit(call, found, [field])
    call.db.notify(events.HASH, event, name)


@manual("""
    HINCRBY key field increment:integer
    Increments the integer value of a field in a hash; a missing field counts as 0.
    since: 2.0.0, complexity: O(1)
    large: HINCRBY hash new 1
""")
@command("hincrby", arity=4, flags=_WRITE, key_access=("RW ACCESS UPDATE",), members=KeySpan(2, 2))
def hincrby(call: Call) -> Reply:
    _, name, field, increment = call.argv
    step = read_integer(increment)
    found = hashes.find(call.db, name)
    old = found.get(field) if found is not None else None
    number = read_integer(old, _NO_INTEGER) if old is not None else 0
    number += step
    if not INT64_MIN <= number <= INT64_MAX:
        raise OVERFLOW
    _put(call, found, field, b"%d" % number, b"hincrby")
    return number


@manual("""
    HINCRBYFLOAT key field increment:double
    Increments the floating-point value of a field in a hash; a missing field counts as 0.
    since: 2.6.0, complexity: O(1)
    large: HINCRBYFLOAT hash new 1
""")
@command("hincrbyfloat", arity=4, flags=_WRITE, key_access=("RW ACCESS UPDATE",), members=KeySpan(2, 2))
def hincrbyfloat(call: Call) -> Reply:
    _, name, field, increment = call.argv
    step = long_double.parse(increment)
    if step is None:
        raise NOT_A_FLOAT
    if step.infinite:
        raise RedisError(b"ERR value is NaN or Infinity")
    found = hashes.find(call.db, name)
    old = found.get(field) if found is not None else None
    number = long_double.parse(old) if old is not None else long_double.LongDouble(0, 0)
    if number is None:
        raise _NO_FLOAT
    total = number + step
    if total.infinite:
        raise RedisError(b"ERR increment would produce NaN or Infinity")
    text = total.text()
    _put(call, found, field, text, b"hincrbyfloat")
    return text


@manual("""
    HRANDFIELD key [options: count [WITHVALUES]]
    Returns random fields of a hash; with a negative count, fields may repeat.
    since: 6.2.0, complexity: O(N) for N fields in the reply
    example: HRANDFIELD hash
    example: HRANDFIELD hash 10 WITHVALUES
    large: HRANDFIELD hash <{n//2}|{n}|-{n}> WITHVALUES
""")
@command("hrandfield", arity=-2, flags=Flag.READONLY, key_access=("RO ACCESS",))
def hrandfield(call: Call) -> Reply:
    argv = call.argv
    if len(argv) == 2:
        found = hashes.read(call.db, argv[1])
        return None if found is None else found.draw()[0]
    count, with_values = draw_options(argv, b"WITHVALUES")
    found = hashes.read(call.db, argv[1])
    if found is None or not count:
        return []
    if count < -MAX_DRAWS:
        raise OUT_OF_RANGE
    call.view.will_read(min(count, len(found)) if count > 0 else -count)
    pairs = found.draw_distinct(count) if count > 0 else found.draw_many(-count)
    call.will_reply(sum([len(field) + with_values * len(value) for field, value in call.view.counted(pairs)]))
    if not with_values:
        return [field for field, _ in pairs]
    if call.protocol == 3:
        return list(map(list, pairs))
    return [word for pair in pairs for word in pair]


@manual("""
    HSCAN key cursor:integer [MATCH pattern] [COUNT count] [NOVALUES]
    Iterates over the fields and values of a hash; the cursor 0 begins and ends the iteration.
    since: 2.8.0, complexity: O(1) for a call, O(N) for a complete iteration over N fields
    example: HSCAN hash 0
    example (varies): HSCAN hash 0 MATCH m1* COUNT 100
    large (varies): HSCAN hash 0 COUNT {n}
""")
@command("hscan", arity=-3, flags=Flag.READONLY, key_access=("RO ACCESS",))
def hscan(call: Call) -> Reply:
    argv = call.argv
    at = scan_options.cursor(argv[2])
    found = hashes.read(call.db, argv[1])
    if found is None:
        return [b"0", []]
    options = scan_options.scan_options(argv[3:], names_option=b"NOVALUES")
    following, pairs = found.scan_step(at, options.count)
    matches = options.matches
    if matches is not None:
        pairs = [pair for pair in pairs if matches(pair[0])]
    words = [pair[0] for pair in pairs] if options.names_only else [word for pair in pairs for word in pair]
    return [b"%d" % following, words]
