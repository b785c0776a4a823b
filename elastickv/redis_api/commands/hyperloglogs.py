"""HyperLogLog commands: estimate the number of distinct elements in 12 KB, with a standard error of 0.8 %.

A sketch is a string in Redis' own format (`codecs.hyperloglog`), so it can be copied from and to a Redis server with
GET and SET, or DUMP and RESTORE.
"""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial, wraps
from typing import Final

from elastickv.redis_api.codecs import hyperloglog
from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.codecs.hyperloglog import Corrupted, HyperLogLog, NotAHyperLogLog
from elastickv.redis_api.codecs.replies import OK, Simple
from elastickv.redis_api.commands.string_replies import will_take
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import ALL_KEYS, COMMANDS, Flag, Handler, KeySpan, Reply
from elastickv.redis_api.values import events
from elastickv.redis_api.values.records import Record, RecordType
from elastickv.redis_api.values.string.strings import part_of
from elastickv.thresholds import THRESHOLDS

command = partial(COMMANDS.command, group="hyperloglog")

_NO_SKETCH: Final = RedisError(b"WRONGTYPE Key is not a valid HyperLogLog string value.")
_CORRUPTED: Final = RedisError(b"INVALIDOBJ Corrupted HLL object detected")

_SELFTEST_ELEMENTS: Final = 5000
_HASHING_COST: Final = 64
_SKETCH_COST: Final = 64 << 10
"""Hashing a byte, and reading a sketch, take as long as reading this many bytes of a string (`will_take`)."""
_LONGEST: Final = 1 << 16
"""A longer string has too many registers, and the rest of it need not be read to see that."""


def _parsed(call: Call, record: Record) -> HyperLogLog:
    try:
        return HyperLogLog.parse(part_of(call.view, record, 0, _LONGEST))
    except NotAHyperLogLog:
        raise _NO_SKETCH from None


def _read(call: Call, names: list[bytes]) -> Iterator[HyperLogLog]:
    """Yield the existing sketches one by one, so that the first error is the same as in Redis."""
    for name in names:
        call.view.pause()
        record = call.db.read_typed(name, RecordType.STRING)
        if record is not None:
            sketch = _known(call, record)
            if not (sketch.kept_bytes or sketch.is_tiny or record.chunked):
                sketch.number()
                call.databases.decoded.put(record.physical, record.raw, sketch, sketch.kept_bytes)
            yield sketch


def _checked(handler: Handler) -> Handler:
    """Let the handler return Redis' error for invalid registers."""

    @wraps(handler)
    def run(call: Call) -> Reply:
        try:
            return handler(call)
        except Corrupted:
            raise _CORRUPTED from None

    return run


def _known(call: Call, record: Record) -> HyperLogLog:
    """The parsed sketch from the cache. Take it out before a change, because the request may be aborted at any step."""
    if record.chunked:  # its record does not show whether it has changed
        return _parsed(call, record)
    known = call.databases.decoded.known(record.physical, record.raw)
    if type(known) is HyperLogLog:
        return known
    sketch = _parsed(call, record)
    call.databases.decoded.put(record.physical, record.raw, sketch)
    return sketch


def _store(call: Call, name: bytes, record: Record | None, sketch: HyperLogLog) -> None:
    if record is None:
        physical, raw = call.db.store(name, RecordType.STRING, sketch.to_bytes(), edited=True)
    else:
        physical, raw = record.physical, call.db.rewrite(record, sketch.to_bytes(), edited=True)
    call.databases.decoded.put(physical, raw, sketch, sketch.kept_bytes)


@manual("""
    PFADD key [element...]
    Adds elements to a HyperLogLog, and returns whether its estimate may have changed.
    since: 2.8.9, complexity: O(1) for each element
    key (hll): PFADD hll [m{j}]
    key (other-hll): PFADD other-hll [m{2*j}]*{(n+1)//2}
    example: PFADD hll new{i}
    large: PFADD hll [m{j}]
""")
@command(
    "pfadd", arity=-2, flags=Flag.WRITE | Flag.DENYOOM | Flag.FAST, key_access=("RW INSERT",), stores_arguments=False
)
@_checked
def pfadd(call: Call) -> Reply:
    _, name, *elements = call.argv
    record = call.db.typed(name, RecordType.STRING)
    will_take(call, _HASHING_COST * sum(map(len, elements)))
    hashes = hyperloglog.hashes(elements, call.view.pause)
    if record is None:
        sketch = HyperLogLog()
    else:
        sketch = _known(call, record) if len(elements) < THRESHOLDS.few_sketch_elements else _parsed(call, record)
        call.databases.decoded.forget(record.physical)
    most = call.databases.limits.hll_sparse_bytes
    changed = record is None
    try:
        for hashed in call.view.counted(hashes):
            changed |= sketch.add_hash(hashed, most)
    except Corrupted:
        # Elements that were added before the error stay, as in Redis.
        if changed:
            sketch.forget_cardinality()
            _store(call, name, record, sketch)
        raise
    if changed:
        sketch.forget_cardinality()
        _store(call, name, record, sketch)
        call.db.notify(events.STRING, b"pfadd", name)
    elif record is not None:
        call.databases.decoded.put(record.physical, record.raw, sketch, sketch.kept_bytes)
    return int(changed)


@manual("""
    PFCOUNT key...
    Returns the estimated number of distinct elements in one or more HyperLogLogs.
    since: 2.8.9, complexity: O(1) for one key, O(N) for N keys, with a large constant
    example: PFCOUNT hll
    example: PFCOUNT hll other-hll
    large: PFCOUNT hll
    large: PFCOUNT [hll other-hll]*50
    many: [PFADD k{j} {j}] => PFCOUNT [k{j}]
""")
@command(
    "pfcount",
    arity=-2,
    flags=Flag.READONLY | Flag.MAY_REPLICATE,
    keys=ALL_KEYS,
    key_access=("RW ACCESS",),
)
@_checked
def pfcount(call: Call) -> Reply:
    names = call.argv[1:]
    if len(names) > 1:
        will_take(call, _SKETCH_COST * len(names))
        return hyperloglog.estimate(hyperloglog.merged(_read(call, names)))
    record = call.db.read_typed(names[0], RecordType.STRING)
    if record is None:
        return 0
    sketch = _known(call, record)
    if sketch.cached is None:
        call.databases.decoded.forget(record.physical)
        sketch.count()
        _store(call, names[0], record, sketch)
    return sketch.count()


@manual("""
    PFMERGE destkey [sourcekey:key#1...]
    Merges HyperLogLogs, and stores the result at the destination, which is also a source.
    since: 2.8.9, complexity: O(N) for N sketches, with a large constant
    example: PFMERGE new{i} hll other-hll
    large: PFMERGE new [hll other-hll]*50
    many: [PFADD k{j} {j}] => PFMERGE new [k{j}]
""")
@command(
    "pfmerge",
    arity=-2,
    flags=Flag.WRITE | Flag.DENYOOM,
    keys=ALL_KEYS,
    key_access=("RW ACCESS INSERT", "RO ACCESS"),
)
@_checked
def pfmerge(call: Call) -> Reply:
    _, name, *sources = call.argv
    record = call.db.typed(name, RecordType.STRING)
    sketch = HyperLogLog() if record is None else _parsed(call, record)
    dense = False

    def all_sketches() -> Iterator[HyperLogLog]:
        nonlocal dense
        yield sketch
        for source in _read(call, sources):
            dense |= not source.is_sparse
            yield source

    registers = hyperloglog.merged(all_sketches())
    if dense:
        sketch.make_dense()
    sketch.raise_registers(registers, call.databases.limits.hll_sparse_bytes)
    sketch.forget_cardinality()
    _store(call, name, record, sketch)
    call.db.notify(events.STRING, b"pfadd", name)
    return OK


@manual("""
    PFDEBUG subcommand key
    Returns the registers, runs or encoding of a HyperLogLog, for debugging.
    since: 2.8.9, complexity: O(N) for N registers
    large: PFDEBUG GETREG hll
""")
@command(
    "pfdebug", arity=3, flags=Flag.WRITE | Flag.DENYOOM | Flag.ADMIN, keys=KeySpan(2, 2, 1), key_access=("RW ACCESS",)
)
@_checked
def pfdebug(call: Call) -> Reply:
    _, sub, name = call.argv
    record = call.db.typed(name, RecordType.STRING)
    if record is None:
        raise RedisError(b"ERR The specified key does not exist")
    sketch = _parsed(call, record)
    wanted = sub.upper()
    if wanted == b"ENCODING":
        return Simple(b"sparse" if sketch.is_sparse else b"dense")
    if wanted == b"DECODE":
        if not sketch.is_sparse:
            raise RedisError(b"ERR HLL encoding is not sparse")
        return b" ".join(
            b"v:%d,%d" % (value, length) if value else b"%b:%d" % (b"z" if size == 1 else b"Z", length)
            for value, length, size in sketch.runs()
        )
    if wanted not in (b"GETREG", b"TODENSE"):
        raise RedisError(b"ERR Unknown PFDEBUG subcommand '%b'" % sub.partition(b"\0")[0])
    converted = sketch.is_sparse
    if converted:
        sketch.make_dense()
        _store(call, name, record, sketch)
    return list(sketch.registers()) if wanted == b"GETREG" else int(converted)


@manual("""
    PFSELFTEST
    Tests the HyperLogLog implementation: adds elements and checks the estimates.
    since: 2.8.9, complexity: O(N) for N elements that are added
    example (once): PFSELFTEST
""")
@command("pfselftest", arity=1, flags=Flag.ADMIN | Flag.READS_DATA)
def pfselftest(call: Call) -> Reply:
    sketch, dense = HyperLogLog(), HyperLogLog()
    dense.make_dense()
    for number in call.view.counted(range(1, _SELFTEST_ELEMENTS + 1)):
        element = b"%d" % number
        sketch.add(element, call.databases.limits.hll_sparse_bytes)
        dense.add(element, 0)
        if number % 1000 == 0:
            if sketch.registers() != dense.registers():
                raise RedisError(b"ERR TESTFAILED sparse and dense registers differ")
            sketch.forget_cardinality()
            # Six times the standard error of 1.04 / sqrt(registers).
            if abs(sketch.count() - number) > number * 6 * 1.04 / 128:
                raise RedisError(b"ERR TESTFAILED Too big error. card:%d estimate:%d" % (number, sketch.count()))
    if HyperLogLog.parse(dense.to_bytes()).registers() != dense.registers():
        raise RedisError(b"ERR TESTFAILED registers do not come back")
    return OK
