"""Intersection, union and difference of sets: SINTER, SUNION, SDIFF and their variants."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from itertools import filterfalse
from typing import Final

from elastickv.kv.views.view import View
from elastickv.redis_api.codecs.arguments import INT64_MAX, integer_between, positive, string_to_integer
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.codecs.options import Options, Syntax
from elastickv.redis_api.codecs.replies import Members
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import ALL_KEYS, COMMANDS, Flag, KeySpec, Reply, counted_keys
from elastickv.redis_api.values import events
from elastickv.redis_api.values.collections import HASHTABLE, INTSET, EncodingLimits
from elastickv.redis_api.values.records import RecordType
from elastickv.redis_api.values.result_size import ResultSize
from elastickv.redis_api.values.set import sets
from elastickv.redis_api.values.set.sets import Set

command = partial(COMMANDS.command, group="set")

_STORE: Final = Flag.WRITE | Flag.DENYOOM
_SINTERCARD_SYNTAX: Final = Syntax("LIMIT limit")
_MEMBERS_PER_STEP: Final = 64
"""The view does not count the work on small sets, which are in memory. It adds up if there are many."""


def _sources(call: Call, names: Sequence[bytes]) -> list[Set | None]:
    """A key that is named twice yields the same object."""
    opened: dict[bytes, Set | None] = {}
    return [opened.setdefault(name, sets.read(call.db, name)) for name in names]


def _intersection(
    view: View, sources: Sequence[Set | None], limit: int = 0, stored: ResultSize | None = None
) -> tuple[Set | None, list[bytes]]:
    """Returns (smallest set, common members). The set is None when one of the keys does not exist."""
    existing = [source for source in sources if source is not None]
    if len(existing) < len(sources):
        return None, []
    existing.sort(key=len)
    smallest = existing[0]
    others = [source for source in existing if source is not smallest]
    if stored is not None and not others:
        stored.expect(len(smallest))
    common: list[bytes] = []
    steps = len(others) // _MEMBERS_PER_STEP
    for member in smallest.members():
        if steps:
            view.count(steps)
        if all(member in other for other in others):
            common.append(member)
            if stored is not None:
                stored.add(len(member))
            if len(common) == limit:
                break
    return smallest, common


def _union(view: View, sources: Sequence[Set | None], stored: ResultSize | None = None) -> list[bytes]:
    existing = [source for source in sources if source is not None]
    if stored is not None:
        stored.expect(max(map(len, existing), default=0))
    united: dict[bytes, None] = {}
    for source in existing:
        view.count(len(source) // _MEMBERS_PER_STEP)
        members = source.members()
        if stored is not None:
            members = stored.adding(filterfalse(united.__contains__, members))
        united.update(dict.fromkeys(members))
    return list(united)


def _difference(
    call: Call, sources: Sequence[Set | None], stored: ResultSize | None = None
) -> tuple[list[bytes], list[bytes]]:
    """Returns (members of the difference, the first members that Redis would add to the result).

    The latter determine the encoding of the result. As in Redis, either each member of the first set is looked up in
    the others, or the members of the others are removed from a copy, whichever is less work.
    """
    first, *rest = sources
    others = [source for source in rest if source is not None]
    if first is None or any(other is first for other in others):
        return [], []
    view, limits = call.view, call.databases.limits
    removable = sum(map(len, others))
    if stored is not None:
        stored.expect(len(first) - removable)
    if len(first) * (len(others) + 1) // 2 <= len(first) + removable:
        others.sort(key=len, reverse=True)
        absent = _absent(view, first.members(), others)
        kept = list(absent if stored is None else stored.adding(absent))
        return kept, kept
    kept = []
    initial: list[bytes] = []
    enough = max(limits.set_intset_entries, limits.set_entries) + 1
    for batch in [list(first.members())] if stored is None else stored.batches(first.members(), len):
        initial += batch[: enough - len(initial)]
        left = _without(view, batch, others)
        kept += left if stored is None else stored.adding(left)
    return kept, initial


def _absent(view: View, members: Iterable[bytes], others: list[Set]) -> Iterator[bytes]:
    """The members that none of the sets has, found by looking up each."""
    steps = len(others) // _MEMBERS_PER_STEP
    for member in members:
        if steps:
            view.count(steps)
        if not any(member in other for other in others):
            yield member


def _without(view: View, members: list[bytes], others: list[Set]) -> Iterable[bytes]:
    """Like `_absent`, but reads the sets that are not larger than `members`."""
    left = dict.fromkeys(members)
    larger = [other for other in others if len(other) > len(members)]
    for other in others:
        if len(other) <= len(members):
            view.count(len(other) // _MEMBERS_PER_STEP)
            for member in other.members():
                left.pop(member, None)
    return _absent(view, view.counted(left), larger) if larger else left


def _result_size(call: Call) -> ResultSize:
    return ResultSize(call.view, RecordType.SET)


def _store(call: Call, members: list[bytes], encoding: int, event: bytes) -> Reply:
    """Store the result at the destination. If it is empty, delete the destination."""
    destination = call.argv[1]
    if members:
        sets.store(call.db, destination, members, encoding)
        call.db.notify(events.SET, event, destination)
    elif call.db.delete(destination):
        call.db.notify(events.GENERIC, b"del", destination)
    return len(members)


def _encoding_from_intset(limits: EncodingLimits, members: list[bytes]) -> int:
    """The encoding after adding these members to an empty intset."""
    return sets.encoding_after_add(limits, INTSET, 0, members, ()) if members else INTSET


def _encoding_of_intersection(limits: EncodingLimits, smallest: Set | None, members: list[bytes]) -> int:
    """Redis begins with the encoding of the smallest set, and converts the result to an intset if possible."""
    if smallest is None or smallest.encoding == INTSET:
        return _encoding_from_intset(limits, members)
    if len(members) <= limits.set_intset_entries and all(string_to_integer(member) is not None for member in members):
        return INTSET
    return sets.encoding_after_add(limits, smallest.encoding, 0, members, ()) if members else HASHTABLE


@manual("""
    SINTER key...
    Returns the intersection of sets.
    since: 1.0.0, complexity: O(N*M) at most, for M sets, the smallest of N members
    example: SADD few m1 m2 x => SINTER set few
    large: SINTER set other-set
    many: [SADD k{j} a m{j}] => SINTER [k{j}]
""")
@command("sinter", arity=-2, flags=Flag.READONLY, keys=ALL_KEYS, key_access=("RO ACCESS",))
def sinter(call: Call) -> Reply:
    return Members(_intersection(call.view, _sources(call, call.argv[1:]))[1])


@manual("""
    SINTERSTORE destination key#1...
    Stores the intersection of sets at a key, and returns its number of members.
    since: 1.0.0, complexity: O(N*M) at most, for M sets, the smallest of N members
    example: SADD few m1 m2 x => SINTERSTORE new set few
    large: SINTERSTORE new set other-set
    many: [SADD k{j} a m{j}] => SINTERSTORE new [k{j}]
""")
@command("sinterstore", arity=-3, flags=_STORE, keys=ALL_KEYS, key_access=("OW UPDATE", "RO ACCESS"))
def sinterstore(call: Call) -> Reply:
    smallest, members = _intersection(call.view, _sources(call, call.argv[2:]), stored=_result_size(call))
    return _store(call, members, _encoding_of_intersection(call.databases.limits, smallest, members), b"sinterstore")


@manual("""
    SINTERCARD numkeys key... [LIMIT limit]
    Returns the number of members in the intersection of sets, up to a limit.
    since: 7.0.0, complexity: O(N*M) at most, for M sets, the smallest of N members
    example: SINTERCARD 2 set other-set LIMIT 10
    large: SINTERCARD 2 set other-set
    many: [SADD k{j} a] => SINTERCARD {n} [k{j}]
""")
@command(
    "sintercard",
    arity=-3,
    flags=Flag.READONLY,
    find_keys=counted_keys(1),
    key_specs=(KeySpec("RO ACCESS", index=1, counted=(0, 1, 1)),),
)
def sintercard(call: Call) -> Reply:
    argv = call.argv
    count = integer_between(argv[1], 1, INT64_MAX, RedisError(b"ERR numkeys should be greater than 0"))
    if count > len(argv) - 2:
        raise RedisError(b"ERR Number of keys can't be greater than number of args")
    limit = 0
    options = Options(_SINTERCARD_SYNTAX, argv, 2 + count)
    while options.next():
        limit = positive(options.value, RedisError(b"ERR LIMIT can't be negative"))
    return len(_intersection(call.view, _sources(call, argv[2 : 2 + count]), limit)[1])


@manual("""
    SUNION key...
    Returns the union of sets.
    since: 1.0.0, complexity: O(N) for N members in all sets
    large: SUNION set other-set
    many: [SADD k{j} a m{j}] => SUNION [k{j}]
""")
@command("sunion", arity=-2, flags=Flag.READONLY, keys=ALL_KEYS, key_access=("RO ACCESS",))
def sunion(call: Call) -> Reply:
    return Members(_union(call.view, _sources(call, call.argv[1:])))


@manual("""
    SUNIONSTORE destination key#1...
    Stores the union of sets at a key, and returns its number of members.
    since: 1.0.0, complexity: O(N) for N members in all sets
    large: SUNIONSTORE new set other-set
    many: [SADD k{j} a m{j}] => SUNIONSTORE new [k{j}]
""")
@command("sunionstore", arity=-3, flags=_STORE, keys=ALL_KEYS, key_access=("OW UPDATE", "RO ACCESS"))
def sunionstore(call: Call) -> Reply:
    members = _union(call.view, _sources(call, call.argv[2:]), _result_size(call))
    return _store(call, members, _encoding_from_intset(call.databases.limits, members), b"sunionstore")


@manual("""
    SDIFF key...
    Returns the difference of sets: the members of the first set that are in no other set.
    since: 1.0.0, complexity: O(N) for N members in all sets
    example: SADD few m1 m2 x => SDIFF few set
    large: SDIFF set other-set
    many: [SADD k{j} a m{j}] => SDIFF [k{j}]
""")
@command("sdiff", arity=-2, flags=Flag.READONLY, keys=ALL_KEYS, key_access=("RO ACCESS",))
def sdiff(call: Call) -> Reply:
    return Members(_difference(call, _sources(call, call.argv[1:]))[0])


@manual("""
    SDIFFSTORE destination key#1...
    Stores the difference of sets at a key, and returns its number of members.
    since: 1.0.0, complexity: O(N) for N members in all sets
    example: SADD few m1 m2 x => SDIFFSTORE new few set
    large: SDIFFSTORE new set other-set
    many: [SADD k{j} a m{j}] => SDIFFSTORE new [k{j}]
""")
@command("sdiffstore", arity=-3, flags=_STORE, keys=ALL_KEYS, key_access=("OW UPDATE", "RO ACCESS"))
def sdiffstore(call: Call) -> Reply:
    members, initial = _difference(call, _sources(call, call.argv[2:]), _result_size(call))
    return _store(call, members, _encoding_from_intset(call.databases.limits, initial), b"sdiffstore")
