"""SORT and SORT_RO: sort the elements of a list, set or sorted set, by themselves or by the values of other keys.

A pattern is the name of a key in which `*` is replaced by the element; `key*->field` is a field of a hash. `#` in GET
is the element itself. BY with a pattern without `*` means: do not sort.
"""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from dataclasses import dataclass, field
from operator import itemgetter
from typing import Any, Final

from elastickv.errors import Fault, KvError
from elastickv.redis_api.acl.permissions import may_read_any_key
from elastickv.redis_api.codecs.arguments import integer as read_integer
from elastickv.redis_api.codecs.arguments import string_to_float
from elastickv.redis_api.codecs.errors import SYNTAX, RedisError
from elastickv.redis_api.codecs.options import Options, Syntax
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import COMMANDS, ONE_KEY, Flag, KeySpec, Reply
from elastickv.redis_api.values import events
from elastickv.redis_api.values.hash import hashes
from elastickv.redis_api.values.kinds import KINDS
from elastickv.redis_api.values.paced_sorting import paced_sorted
from elastickv.redis_api.values.records import Record, RecordType
from elastickv.redis_api.values.result_size import ResultSize

_NO_NUMBERS: Final = RedisError(b"ERR One or more scores can't be converted into double")
_BY_DENIED: Final = RedisError(b"ERR BY option of SORT denied due to insufficient ACL permissions.")
_GET_DENIED: Final = RedisError(b"ERR GET option of SORT denied due to insufficient ACL permissions.")
_SYNTAX: Final = Syntax("ASC", "DESC", "ALPHA", "LIMIT offset count", "STORE destination", "BY pattern", "GET pattern")
_BLANKS: Final = b" \t\n\v\f\r"
_CATEGORIES: Final = ("set", "sortedset", "list", "dangerous")


_READ_KEYS: Final = (
    KeySpec("RO ACCESS", index=1),
    KeySpec("RO ACCESS", notes="BY and GET: key names are derived from the elements"),
)


@dataclass(slots=True)
class _Request:
    by: bytes | None = None
    start: int = 0
    count: int = -1
    get: list[bytes] = field(default_factory=list)
    descending: bool = False
    alpha: bool = False
    store: bytes | None = None


def _parsed(words: Sequence[bytes], *, may_store: bool, reads_any_key: bool = True) -> _Request:
    request = _Request()
    options = Options(_SYNTAX, list(words), 0)
    while option := options.next():
        if option in (b"ASC", b"DESC"):
            request.descending = option == b"DESC"
        elif option == b"ALPHA":
            request.alpha = True
        elif option == b"LIMIT":
            request.start, request.count = read_integer(options.value), read_integer(options.values()[1])
        elif option == b"STORE" and may_store:
            request.store = options.value
        elif option == b"BY":
            request.by = options.value
            if b"*" in request.by and not reads_any_key:
                raise _BY_DENIED
        elif option == b"GET":
            if not reads_any_key:
                raise _GET_DENIED
            request.get.append(options.value)
        else:
            raise SYNTAX
    return request


def _find_keys(argv: Sequence[bytes]) -> list[bytes]:
    """The source key and, with STORE, the destination."""
    try:
        store = _parsed(argv[2:], may_store=True).store
    except RedisError:
        store = None
    return [argv[1]] if store is None else [argv[1], store]


def _sorted(call: Call, record: Record | None, request: _Request) -> list[bytes]:
    """The sorted elements within LIMIT."""
    if record is None:
        return []
    length, has_order, between = KINDS[record.type].sortable(call.db, record)
    start = min(max(request.start, 0), length)
    end = length if request.count < 0 else min(start + request.count, length)
    if request.store is not None:
        _result_size(call).expect((end - start) * max(len(request.get), 1))
    by = request.by
    keep_order = by is not None and b"*" not in by
    in_script = bool(call.script_time_us)
    # As in Redis, stored results and scripts must not depend on the internal order of a set.
    if keep_order and (has_order or (request.store is None and not in_script)):
        if start == end:
            return []
        if has_order and request.descending:
            return _listed(call, between(length - end, length - start), request)[::-1]
        return _listed(call, between(start, end), request)
    elements = _listed(call, between(0, length), request) if end - start == length else list(between(0, length))
    if keep_order:
        return paced_sorted(call.view, elements, reverse=request.descending)[start:end]
    return _ordered(call, elements, request)[start:end]


def _result_size(call: Call) -> ResultSize:
    return ResultSize(call.view, RecordType.LIST)


def _listed(call: Call, elements: Iterable[bytes], request: _Request) -> list[bytes]:
    """Read elements that are all within LIMIT."""
    are_stored = request.store is not None and (not request.get or b"#" in request.get)
    return list(_result_size(call).adding(elements) if are_stored else elements)


def _ordered(call: Call, elements: list[bytes], request: _Request) -> list[bytes]:
    by, alpha = request.by, request.alpha
    weights = elements if by is None else [_look_up(call, by, element) for element in elements]
    view, pairs = call.view, call.view.counted(zip(weights, elements, strict=True))
    keyed: list[tuple[Any, bytes]]
    if not alpha:
        keyed = [(0.0 if weight is None else _number(weight), item) for weight, item in pairs]
        keyed = paced_sorted(view, keyed, reverse=request.descending)
    elif by is None:
        return paced_sorted(view, elements, reverse=request.descending)
    else:
        # Elements whose BY key does not exist come first.
        keyed = [(b"" if weight is None else b"+" + weight, item) for weight, item in pairs]
        keyed = paced_sorted(view, keyed, itemgetter(0), request.descending)
    return [element for _, element in view.counted(keyed)]


def _number(text: bytes) -> float:
    """Parse a number as strtod does: leading blanks are allowed, and an empty string is 0."""
    text = text.partition(b"\0")[0]
    if not text:
        return 0.0
    number = string_to_float(text.lstrip(_BLANKS))
    if number is None:
        raise _NO_NUMBERS
    return number


def _look_up(call: Call, pattern: bytes, element: bytes) -> bytes | None:
    """The value of the key or hash field that a BY or GET pattern refers to for this element."""
    if pattern == b"#":
        return element
    before, star, after = pattern.partition(b"*")
    if not star:
        return None
    after, arrow, name = after.partition(b"->")
    if not name:
        after += arrow
    try:
        if name:
            found = hashes.read(call.db, before + element + after)
            return None if found is None else found.get(name)
        return call.db.string(before + element + after)
    except KvError as error:
        if error.fault is not Fault.WRONG_TYPE:
            raise
        return None


def _sort(call: Call, *, may_store: bool) -> Reply:
    user, argv = call.session.user, call.argv
    request = _parsed(
        argv[2:],
        may_store=may_store,
        reads_any_key=user.unrestricted
        or may_read_any_key(user, COMMANDS["sort" if may_store else "sort_ro"], argv, call.db.number),
    )
    elements = _sorted(call, call.db.read(call.argv[1]), request)
    values: Iterable[bytes | None] = elements
    if request.get:
        values = (_look_up(call, pattern, element) for element in elements for pattern in request.get)
    destination = request.store
    if destination is None:
        return list(values)
    found = list(_result_size(call).adding(value or b"" for value in call.view.counted(values)))
    if found:
        KINDS[RecordType.LIST].save(call.db, destination, found, 0)
        call.db.notify(events.LIST, b"sortstore", destination)
    elif call.db.delete(destination):
        call.db.notify(events.GENERIC, b"del", destination)
    return len(found)


@manual("""
    SORT key [BY by-pattern:pattern#1] [LIMIT <limit: offset count>] [GET get-pattern:pattern#1]... [order: ASC | DESC]
        [ALPHA(sorting)] [STORE destination#2]
    Sorts the elements of a list, set or sorted set, and returns or stores them.
    since: 1.0.0, complexity: O(N+M*log(M)) for N elements, M of them returned; O(N) without sorting
    large: SORT set ALPHA STORE new
    large: SORT list BY * GET * ALPHA
    many: RPUSH l 1 => SORT l [GET k{j}*]
""")
@COMMANDS.command(
    "sort",
    arity=-2,
    flags=Flag.WRITE | Flag.DENYOOM,
    keys=ONE_KEY,
    find_keys=_find_keys,
    find_access=lambda _: ("RO ACCESS", "OW UPDATE"),
    key_specs=(*_READ_KEYS, KeySpec("OW UPDATE", notes="STORE: the position depends on the other options")),
    group="generic",
    categories=_CATEGORIES,
)
def sort(call: Call) -> Reply:
    return _sort(call, may_store=True)


@manual("""
    SORT_RO key [BY by-pattern:pattern#1] [LIMIT <limit: offset count>] [GET get-pattern:pattern#1]...
        [order: ASC | DESC] [ALPHA(sorting)]
    Sorts the elements of a list, set or sorted set, and returns them.
    since: 7.0.0, complexity: O(N+M*log(M)) for N elements, M of them returned; O(N) without sorting
    large: SORT_RO list BY * GET * ALPHA
    many: RPUSH l 1 => SORT_RO l [GET k{j}*]
""")
@COMMANDS.command(
    "sort_ro",
    arity=-2,
    flags=Flag.READONLY,
    keys=ONE_KEY,
    find_keys=_find_keys,
    key_specs=_READ_KEYS,
    group="generic",
    categories=_CATEGORIES,
)
def sort_ro(call: Call) -> Reply:
    return _sort(call, may_store=False)
