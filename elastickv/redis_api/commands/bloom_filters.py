"""The commands of Bloom filters."""

from __future__ import annotations

from functools import partial
from typing import Final

from elastickv.redis_api.codecs.arguments import double, integer, positive
from elastickv.redis_api.codecs.errors import SYNTAX, RedisError, wrong_arity
from elastickv.redis_api.codecs.options import Options, Syntax
from elastickv.redis_api.codecs.rdb import BadFormat
from elastickv.redis_api.codecs.replies import OK, Simple
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import COMMANDS, Flag, Reply
from elastickv.redis_api.values import events
from elastickv.redis_api.values.bloom import chunks, shapes
from elastickv.redis_api.values.bloom.filters import Filter, create_filter, open_filter
from elastickv.redis_api.values.bloom.kind import KIND
from elastickv.redis_api.values.records import Record, RecordType

_BLOOM: Final = RecordType.BLOOM
_GROWS: Final = Flag.WRITE | Flag.DENYOOM
_command = partial(COMMANDS.command, group="bf", module=KIND.module)
_reading = partial(_command, flags=Flag.READONLY, key_access=("RO ACCESS",))
_writing = partial(_command, flags=_GROWS | Flag.AT_ONCE, key_access=("RW ACCESS UPDATE",))

_OF_RESERVE: Final = Syntax("EXPANSION expansion", "NONSCALING")
_OF_INSERT: Final = Syntax("CAPACITY capacity", "ERROR error", "EXPANSION expansion", "NOCREATE", "NONSCALING", "ITEMS")
_NOT_FOUND: Final = RedisError(b"ERR not found")
_REFUSED_OPTIONS: Final = {
    b"TIGHTENING": b"the error rates of the sub-filters cannot be chosen, and ERROR holds for the whole filter",
    b"SEED": b"the hash function has no seed that could be chosen",
    b"VALIDATESCALETO": b"a filter grows up to 256 sub-filters and 4 GiB",
}
_REFUSED_INFORMATION: Final = {
    b"ERROR": b"BF.DEBUG shows the error rate of each sub-filter",
    b"TIGHTENING": b"BF.DEBUG shows the error rate of each sub-filter",
    b"MAXSCALEDCAPACITY": b"a filter grows up to 256 sub-filters and 4 GiB",
}
"""Both are what only valkey-bloom has, with advice."""
_NO_ITEMS: Final = RedisError(
    wrong_arity("bf.insert").text + b": BF.INSERT without items is not supported; BF.RESERVE creates an empty filter"
)
_STEPS_PER_PAGE: Final = 8
_STEPS_PER_SUBFILTER: Final = 256
"""For calculating the size of a new sub-filter."""


def _refusal(word: bytes, command: bytes, advice: dict[bytes, bytes], otherwise: RedisError) -> RedisError:
    name = word[:32].upper()
    if name not in advice:
        return otherwise
    return RedisError(b"ERR %b in %b is not supported; %b" % (name, command, advice[name]))


def _refuse_in_insert(word: bytes) -> RedisError:
    return _refusal(word, b"BF.INSERT", _REFUSED_OPTIONS, SYNTAX)


def _parameters(given: dict[bytes, bytes]) -> tuple[float, int, int]:
    """Return the error rate, the capacity and the expansion for these options. The defaults are those of Redis."""
    error_rate = double(given.get(b"ERROR", b"0.01"), RedisError(b"ERR bad error rate"))
    capacity = integer(given.get(b"CAPACITY", b"100"), RedisError(b"ERR bad capacity"))
    scales = b"NONSCALING" not in given
    expansion = integer(given.get(b"EXPANSION", b"2" if scales else b"0"), RedisError(b"ERR bad expansion"))
    if not shapes.MIN_ERROR_RATE <= error_rate < 1:
        raise RedisError(b"ERR error rate must be at least %g and less than 1" % shapes.MIN_ERROR_RATE)
    if not 1 <= capacity <= shapes.MAX_CAPACITY:
        raise RedisError(b"ERR capacity must be in the range [1, %d]" % shapes.MAX_CAPACITY)
    if not 0 <= expansion <= shapes.MAX_EXPANSION:
        raise RedisError(b"ERR expansion must be in the range [0, %d]" % shapes.MAX_EXPANSION)
    return error_rate, capacity, expansion if scales else 0


_DEFAULTS: Final = _parameters({})


def _existing(call: Call) -> Filter:
    record = call.db.read_typed(call.argv[1], _BLOOM)
    if record is None:
        raise _NOT_FOUND
    return open_filter(call.db, record)


def _save(call: Call, bloom: Filter, record: Record | None, event: bytes) -> None:
    if record is None:
        bloom.store(call.argv[1])
    else:
        bloom.update(record)
    call.db.notify(events.MODULE, event, call.argv[1])


def _add_all(call: Call, record: Record | None, items: list[bytes], parameters: tuple[float, int, int]) -> Reply:
    """Return a reply for each item, which is an error if the filter has no room for the item."""
    if record is None:
        call.view.before_change(len(items) * _STEPS_PER_SUBFILTER)
        bloom = create_filter(call.db, shapes.new_shape(*parameters))
    else:
        bloom = open_filter(call.db, record)
        may_grow = bloom.count + len(items) > bloom.shape.capacity
        steps = _STEPS_PER_PAGE * len(bloom.shape.subfilters) + _STEPS_PER_SUBFILTER * may_grow
        call.view.before_change(len(items) * steps)
        bloom.expect(items)
    count_before = bloom.count
    replies: list[Reply] = []
    full: RedisError | None = None
    for item in items:
        try:
            replies.append(bloom.add(item))
        except RedisError as error:
            full = full or RedisError(error.text)  # one object without a traceback serves all items
            replies.append(full)
    if bloom.count != count_before:
        _save(call, bloom, record, b"bf.add")
    return replies


@manual("""
    BF.RESERVE key error_rate:double capacity:integer [EXPANSION expansion:integer] [NONSCALING]
    Creates an empty Bloom filter for a number of items and a rate of false positives.
    since: 8.0.0, complexity: O(1)
    key (bloom): BF.RESERVE bloom 0.001 {2*n} ; BF.MADD bloom [m{j}]
    example: BF.RESERVE new{i} 0.01 1000
    large: BF.RESERVE new 0.001 100000000 NONSCALING
""")
@_writing("bf.reserve", arity=-4, flags=_GROWS | Flag.FAST, key_access=("RW INSERT",))
def bf_reserve(call: Call) -> Reply:
    _, key, error_rate, capacity = call.argv[:4]
    given = Options(_OF_RESERVE, call.argv, 4).read_all()
    parameters = _parameters(given | {b"ERROR": error_rate, b"CAPACITY": capacity})
    if b"NONSCALING" in given and given.get(b"EXPANSION", b"0") != b"0":
        raise RedisError(b"ERR nonscaling filters cannot expand")
    if call.db.typed(key, _BLOOM) is not None:
        raise RedisError(b"ERR item exists")
    _save(call, create_filter(call.db, shapes.new_shape(*parameters)), None, b"bf.reserve")
    return OK


@manual("""
    BF.ADD key item
    Adds an item to a Bloom filter, and returns whether the item is new. Creates the filter if it does not exist.
    since: 8.0.0, complexity: O(1) for each sub-filter
    example: BF.ADD bloom new{i}
    large: BF.ADD bloom new
""")
@_writing("bf.add", arity=3)
def bf_add(call: Call) -> Reply:
    db = call.db
    record = db.typed(call.argv[1], _BLOOM)
    bloom = create_filter(db, shapes.new_shape(*_DEFAULTS)) if record is None else open_filter(db, record)
    bloom.expect(call.argv[2:])
    is_new = bloom.add(call.argv[2])
    if is_new:
        _save(call, bloom, record, b"bf.add")
    return is_new


@manual("""
    BF.MADD key item...
    Adds items to a Bloom filter, and returns for each whether it is new. Creates the filter if it does not exist.
    since: 8.0.0, complexity: O(N) for N items
    example: BF.MADD bloom a{i} b{i}
    large: BF.MADD bloom [new{j}]
""")
@_writing("bf.madd", arity=-3)
def bf_madd(call: Call) -> Reply:
    return _add_all(call, call.db.typed(call.argv[1], _BLOOM), call.argv[2:], _DEFAULTS)


@manual("""
    BF.INSERT key [CAPACITY capacity:integer] [ERROR error:double] [EXPANSION expansion:integer] [NOCREATE]
        [NONSCALING] ITEMS item...
    Adds items to a Bloom filter. Creates the filter with the given parameters if it does not exist.
    since: 8.0.0, complexity: O(N) for N items
    example: BF.INSERT bloom NOCREATE ITEMS c{i}
    large: BF.INSERT new CAPACITY {n} ERROR 0.001 ITEMS [m{j}]
""")
@_writing("bf.insert", arity=-2)
def bf_insert(call: Call) -> Reply:
    options = Options(_OF_INSERT, call.argv, 2, _refuse_in_insert)
    while options.next() not in (b"ITEMS", b""):
        call.view.count(1)
    given, items = options.given, call.argv[options.at :]
    if not items:
        raise _NO_ITEMS
    parameters = _parameters(given)
    record = call.db.typed(call.argv[1], _BLOOM)
    if record is None and b"NOCREATE" in given:
        raise _NOT_FOUND
    return _add_all(call, record, items, parameters)


@manual("""
    BF.EXISTS key item
    Returns whether an item may have been added to a Bloom filter.
    since: 8.0.0, complexity: O(1) for each sub-filter
    example: BF.EXISTS bloom m{i}
    large: BF.EXISTS bloom m1
""")
@_reading("bf.exists", arity=3)
def bf_exists(call: Call) -> Reply:
    record = call.db.read(call.argv[1])
    if record is None or record.type is not _BLOOM:  # as in Redis, another type is no error
        return False
    bloom = open_filter(call.db, record)
    bloom.expect(call.argv[2:])
    return bloom.has(bloom.hash_values(call.argv[2]))


@manual("""
    BF.MEXISTS key item...
    Returns for each item whether it may have been added to a Bloom filter.
    since: 8.0.0, complexity: O(N) for N items
    example: BF.MEXISTS bloom m{i} other
    large: BF.MEXISTS bloom [m{j}]
""")
@_reading("bf.mexists", arity=-3)
def bf_mexists(call: Call) -> Reply:
    record, items = call.db.read(call.argv[1]), call.argv[2:]
    if record is None or record.type is not _BLOOM:
        return [False] * len(items)
    bloom = open_filter(call.db, record)
    bloom.expect(items)
    return [bloom.has(bloom.hash_values(item)) for item in items]


@manual("""
    BF.CARD key
    Returns the number of items that a Bloom filter has accepted as new.
    since: 8.0.0, complexity: O(1)
    example: BF.CARD bloom
    large: BF.CARD bloom
""")
@_reading("bf.card", arity=2, flags=Flag.READONLY | Flag.FAST)
def bf_card(call: Call) -> Reply:
    record = call.db.read_typed(call.argv[1], _BLOOM)
    return 0 if record is None else open_filter(call.db, record).count


@manual("""
    BF.INFO key [single_value: CAPACITY | SIZE | FILTERS | ITEMS | EXPANSION]
    Returns the capacity, the size, the numbers of sub-filters and items, and the expansion of a Bloom filter.
    since: 8.0.0, complexity: O(1)
    example: BF.INFO bloom
    large: BF.INFO bloom SIZE
""")
@_reading("bf.info", arity=-2, flags=Flag.READONLY | Flag.FAST)
def bf_info(call: Call) -> Reply:
    if len(call.argv) > 3:
        raise wrong_arity("bf.info")
    bloom = _existing(call)
    fields = {
        b"CAPACITY": (Simple(b"Capacity"), bloom.shape.capacity),
        b"SIZE": (Simple(b"Size"), bloom.shape.size_bytes),
        b"FILTERS": (Simple(b"Number of filters"), len(bloom.shape.subfilters)),
        b"ITEMS": (Simple(b"Number of items inserted"), bloom.count),
        b"EXPANSION": (Simple(b"Expansion rate"), bloom.shape.expansion or None),
    }
    if len(call.argv) == 2:
        return dict(fields.values())
    field = fields.get(call.argv[2].upper())
    if field is None:
        raise _refusal(call.argv[2], b"BF.INFO", _REFUSED_INFORMATION, RedisError(b"ERR Invalid information value"))
    title, value = field
    return {title: value} if call.protocol == 3 else [value]


@manual("""
    BF.DEBUG key
    Returns the number of items in a Bloom filter, and a line about each sub-filter.
    since: 8.0.0, complexity: O(1) for each sub-filter
    example: BF.DEBUG bloom
    large: BF.DEBUG bloom
""")
@_reading("bf.debug", arity=2)
def bf_debug(call: Call) -> Reply:
    bloom = _existing(call)
    shape, items_left = bloom.shape, bloom.count
    lines = [f"size:{bloom.count}"]
    for index, (_, pages, page_bytes, hashes, capacity) in enumerate(shape.subfilters):
        size, rate = pages * page_bytes, shapes.rate_of_subfilter(shape.error_rate, shape.expansion, index)
        items = min(items_left, capacity)
        lines.append(f"bytes:{size} bits:{8 * size} hashes:{hashes} capacity:{capacity} size:{items} ratio:{rate:g}")
        items_left -= items
    return [line.encode() for line in lines]


@manual("""
    BF.SCANDUMP key iterator:integer
    Returns the next iterator and a chunk of a Bloom filter, for BF.LOADCHUNK. The first and the last iterator are 0.
    since: 8.0.0, complexity: O(N) for a chunk of N bytes
    example: BF.SCANDUMP bloom 0
    large: BF.SCANDUMP bloom 1
""")
@_reading("bf.scandump", arity=3)
def bf_scandump(call: Call) -> Reply:
    iterator = positive(call.argv[2])
    return list(chunks.chunk_at(_existing(call), iterator))


@manual("""
    BF.LOADCHUNK key iterator:integer data
    Loads a chunk that BF.SCANDUMP has returned in Elastickv. The first chunk replaces the Bloom filter.
    since: 8.0.0, complexity: O(N) for a chunk of N bytes
    example (may fail): BF.LOADCHUNK bloom 2 damaged
    large: EVAL "for at = 0, 1 do redis.call('BF.LOADCHUNK', KEYS[2], unpack(redis.call('BF.SCANDUMP', KEYS[1], at)))
        end" 2 bloom new
""")
@_writing("bf.loadchunk", arity=4, flags=_GROWS)
def bf_loadchunk(call: Call) -> Reply:
    iterator, chunk = positive(call.argv[2]), call.argv[3]
    record = call.db.typed(call.argv[1], _BLOOM)
    try:
        if iterator == chunks.AFTER_HEADER:
            bloom = create_filter(call.db, *chunks.read_header(chunk))
        elif record is None:
            raise _NOT_FOUND
        else:
            bloom = open_filter(call.db, record)
            pages = chunks.read_pages(bloom.shape, chunk)
            if iterator != chunks.iterator_after(pages):
                raise BadFormat("the iterator belongs to another chunk")
            bloom.expect_pages(number for number, _ in pages)
            for number, page in pages:
                bloom.merge_page(number, page)
    except BadFormat as error:
        raise RedisError(b"ERR received bad data: %b" % str(error).encode()) from None
    _save(call, bloom, record, b"bf.loadchunk")
    return OK
