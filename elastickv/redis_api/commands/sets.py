"""Set commands. SINTER, SUNION and SDIFF are in `set_algebra`."""

from __future__ import annotations

from functools import partial
from typing import Final

from elastickv.redis_api.codecs.arguments import MAX_DRAWS, draw_count, positive
from elastickv.redis_api.codecs.errors import OUT_OF_RANGE, SYNTAX
from elastickv.redis_api.codecs.replies import Members
from elastickv.redis_api.commands import scan_options
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import COMMANDS, Flag, KeySpan, Reply
from elastickv.redis_api.values import events
from elastickv.redis_api.values.set import sets

command = partial(COMMANDS.command, group="set")

_READ: Final = Flag.READONLY | Flag.FAST


@manual("""
    SADD key member...
    Adds members to a set, and returns how many are new.
    since: 1.0.0, complexity: O(N) for N members
    history: 2.4.0 Takes several members.
    key (set): SADD set [m{j}]
    key (other-set): SADD other-set [m{2*j} n{2*j}]*{(n+1)//2}
    example: SADD set new{i}
    large: SADD new [m{j}]
    large: SADD set [m{j}]
""")
@command(
    "sadd",
    arity=-3,
    flags=Flag.WRITE | Flag.DENYOOM | Flag.FAST | Flag.MANY_VALUES,
    key_access=("RW INSERT",),
    members=KeySpan(2, -1),
)
def sadd(call: Call) -> Reply:
    _, name, *members = call.argv
    found = sets.find(call.db, name)
    added = sets.create(call.db, name, members) if found is None else found.add(members)
    if added:
        call.db.notify(events.SET, b"sadd", name)
    return added


@manual("""
    SREM key member...
    Removes members of a set, and returns how many existed. A set without members is deleted.
    since: 1.0.0, complexity: O(N) for N members
    history: 2.4.0 Takes several members.
    example: SREM set m{i}
    large: SREM set [m{j}]
""")
@command(
    "srem", arity=-3, flags=Flag.WRITE | Flag.NEVER_GROWS | Flag.FAST, key_access=("RW DELETE",), members=KeySpan(2, -1)
)
def srem(call: Call) -> Reply:
    _, name, *members = call.argv
    found = sets.find(call.db, name)
    if found is None:
        return 0
    before = len(found)
    removed = found.remove(members)
    if removed:
        call.db.notify(events.SET, b"srem", name)
        if removed == before:
            call.db.notify(events.GENERIC, b"del", name)
    return removed


@manual("""
    SMOVE source destination#1 member
    Moves a member from one set to another, and returns whether it existed.
    since: 1.0.0, complexity: O(1)
    large: SMOVE set other-set m1
""")
@command(
    "smove",
    arity=4,
    flags=Flag.WRITE | Flag.GROWS_LITTLE | Flag.FAST,
    keys=KeySpan(1, 2, 1),
    key_access=("RW ACCESS DELETE", "RW INSERT"),
)
def smove(call: Call) -> Reply:
    _, source, destination, member = call.argv
    db = call.db
    found = sets.find(db, source)
    if found is None:
        return 0
    target = sets.find(db, destination)
    if source == destination:
        return int(member in found)
    alone = len(found) == 1
    if not found.remove([member]):
        return 0
    db.notify(events.SET, b"srem", source)
    if alone:
        db.notify(events.GENERIC, b"del", source)
    if sets.create(db, destination, [member]) if target is None else target.add([member]):
        db.notify(events.SET, b"sadd", destination)
    return 1


@manual("""
    SISMEMBER key member
    Returns whether a value is a member of a set.
    since: 1.0.0, complexity: O(1)
    large: SISMEMBER set m1
""")
@command("sismember", arity=3, flags=_READ, key_access=("RO",))
def sismember(call: Call) -> Reply:
    found = sets.read(call.db, call.argv[1])
    return int(found is not None and call.argv[2] in found)


@manual("""
    SMISMEMBER key member...
    Returns for each value whether it is a member of a set.
    since: 6.2.0, complexity: O(N) for N members
    example: SMISMEMBER set m1 m2
    large: SMISMEMBER set [m{j}]
""")
@command("smismember", arity=-3, flags=_READ, key_access=("RO ACCESS",), members=KeySpan(2, -1))
def smismember(call: Call) -> Reply:
    found = sets.read(call.db, call.argv[1])
    return [int(found is not None and member in found) for member in call.argv[2:]]


@manual("""
    SCARD key
    Returns the number of members in a set.
    since: 1.0.0, complexity: O(1)
    large: SCARD set
""")
@command("scard", arity=2, flags=_READ, key_access=("RO",))
def scard(call: Call) -> Reply:
    found = sets.read(call.db, call.argv[1])
    return 0 if found is None else len(found)


@manual("""
    SMEMBERS key
    Returns all members of a set.
    since: 1.0.0, complexity: O(N) for a set of N members
    large: SMEMBERS set
""")
@command("smembers", arity=2, flags=Flag.READONLY, key_access=("RO ACCESS",))
def smembers(call: Call) -> Reply:
    found = sets.read(call.db, call.argv[1])
    return Members() if found is None else found.all()


@manual("""
    SPOP key [count]@3.2.0
    Removes and returns random members of a set.
    since: 1.0.0, complexity: O(1), or O(N) with a count of N
    history: 3.2.0 Option count.
    example (varies): SPOP set
    example (varies): SPOP set 10
    large (varies): SPOP set {n//2}
    large (varies): SPOP set {n-1}
""")
@command(
    "spop",
    arity=-2,
    flags=Flag.WRITE | Flag.NEVER_GROWS | Flag.FAST,
    key_access=("RW ACCESS DELETE",),
)
def spop(call: Call) -> Reply:
    argv = call.argv
    if len(argv) > 3:
        raise SYNTAX
    name = argv[1]
    if len(argv) == 2:
        found = sets.find(call.db, name)
        if found is None:
            return None
        alone = len(found) == 1
        call.view.reader.note_draw()
        member = found.pop()
        _notify(call, emptied=alone)
        return member
    count = positive(argv[2])
    found = sets.find(call.db, name)
    if found is None or not count:
        return Members()
    before = len(found)
    call.view.before_change(min(count, before))
    call.view.reader.note_draw()
    members = found.draw_distinct(count)
    found.remove(members)
    _notify(call, emptied=len(members) == before)
    return Members(members)


def _notify(call: Call, *, emptied: bool) -> None:
    name = call.argv[1]
    call.db.notify(events.SET, b"spop", name)
    if emptied:
        call.db.notify(events.GENERIC, b"del", name)


@manual("""
    SRANDMEMBER key [count]@2.6.0
    Returns random members of a set; with a negative count, members may repeat.
    since: 1.0.0, complexity: O(1), or O(N) with a count of N
    history: 2.6.0 Option count.
    example: SRANDMEMBER set
    example: SRANDMEMBER set 10
    large: SRANDMEMBER set <{n//2}|{n-1}|-{n}>
""")
@command("srandmember", arity=-2, flags=Flag.READONLY, key_access=("RO ACCESS",))
def srandmember(call: Call) -> Reply:
    argv = call.argv
    if len(argv) > 3:
        raise SYNTAX
    if len(argv) == 2:
        found = sets.read(call.db, argv[1])
        return None if found is None else found.draw()
    count = draw_count(argv[2])
    found = sets.read(call.db, argv[1])
    if found is None or not count:
        return []
    if count < -MAX_DRAWS:
        raise OUT_OF_RANGE
    call.view.will_read(min(count, len(found)) if count > 0 else -count)
    drawn = found.draw_distinct(count) if count > 0 else found.draw_many(-count)
    call.will_reply(sum(map(len, drawn)))
    return drawn


@manual("""
    SSCAN key cursor:integer [MATCH pattern] [COUNT count]
    Iterates over the members of a set; the cursor 0 begins and ends the iteration.
    since: 2.8.0, complexity: O(1) for a call, O(N) for a complete iteration over N members
    example: SSCAN set 0
    large (varies): SSCAN set 0 COUNT {n}
""")
@command("sscan", arity=-3, flags=Flag.READONLY, key_access=("RO ACCESS",))
def sscan(call: Call) -> Reply:
    argv = call.argv
    at = scan_options.cursor(argv[2])
    found = sets.read(call.db, argv[1])
    if found is None:
        return [b"0", []]
    options = scan_options.scan_options(argv[3:])
    following, members = found.scan_step(at, options.count)
    matches = options.matches
    return [b"%d" % following, members if matches is None else [member for member in members if matches(member)]]
