"""Commands for strings as bitmaps: SETBIT, BITCOUNT, BITOP and others; and BITFIELD, for integers of any width.

BITFIELD parses all operations before it executes the first one, so a syntax error changes nothing. The string grows to
the last bit that an operation may write, even if OVERFLOW FAIL then prevents the write.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Final

from elastickv.redis_api.codecs import bits
from elastickv.redis_api.codecs.arguments import integer as read_integer
from elastickv.redis_api.codecs.arguments import string_to_integer
from elastickv.redis_api.codecs.errors import SYNTAX, RedisError
from elastickv.redis_api.codecs.options import Options, Syntax
from elastickv.redis_api.commands.string_replies import cost_of, will_take
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import COMMANDS, Flag, KeySpan, Reply
from elastickv.redis_api.values import events, string_chunks
from elastickv.redis_api.values.records import Record, RecordType
from elastickv.redis_api.values.string import strings
from elastickv.thresholds import THRESHOLDS

command = partial(COMMANDS.command, group="bitmap")

BAD_OFFSET: Final = RedisError(b"ERR bit offset is not an integer or out of range")
_BAD_BIT: Final = RedisError(b"ERR bit is not an integer or out of range")

_BLOCKS_PER_STEP: Final = 4
"""The number of string blocks that BITOP combines in one step."""


def bit_offset(text: bytes, limit: int, width: int = 0) -> int:
    """Parse the offset of a bit in a string of at most `limit` bytes. With `width`, "#3" is the offset of the fourth
    field of that width."""
    scaled = width and text.startswith(b"#")
    offset = string_to_integer(text[1:] if scaled else text)
    if offset is None:
        raise BAD_OFFSET
    if scaled:
        offset *= width
    if not 0 <= offset >> 3 < limit:
        raise BAD_OFFSET
    return offset


@manual("""
    SETBIT key offset value:integer
    Sets or clears a bit of the string stored at a key, and returns its previous value.
    since: 2.2.0, complexity: O(1)
    example: SETBIT string {i}00 1
    large: SETBIT string {8*length} 1
""")
@command("setbit", arity=4, flags=Flag.WRITE | Flag.DENYOOM | Flag.AT_ONCE, key_access=("RW ACCESS UPDATE",))
def setbit(call: Call) -> Reply:
    _, name, offset_text, bit_text = call.argv
    offset = bit_offset(offset_text, call.state.limits.max_bulk_bytes)
    bit = read_integer(bit_text, _BAD_BIT)
    if bit not in (0, 1):
        raise _BAD_BIT
    at = offset >> 3
    mask = 0x80 >> (offset & 7)
    db = call.db
    record = db.typed(name, RecordType.STRING)
    chunks = strings.chunks_to_edit(db, record, at + 1)
    if chunks is not None:
        old = chunks.read(at, at + 1)
    else:
        old = b"" if record is None else strings.part_of(call.view, record, at, at + 1)
    byte = old[0] if old else 0
    new = bytes((byte | mask if bit else byte & ~mask,))
    if chunks is not None:
        chunks.write(at, new)
        strings.save(db, name, record, chunks, new != old)
    elif record is None:
        db.store(name, RecordType.STRING, bytes(at) + new, edited=True)
    elif new != old or not record.edited:
        whole = record.view
        db.rewrite(record, whole[:at], bytes(max(at - len(whole), 0)), new, whole[at + 1 :], edited=True)
    if new != old:
        db.notify(events.STRING, b"setbit", name)
    return 1 if byte & mask else 0


@manual("""
    GETBIT key offset
    Returns a bit of the string stored at a key.
    since: 2.2.0, complexity: O(1)
    example: GETBIT string {middle}
    large: GETBIT string 9
""")
@command("getbit", arity=3, flags=Flag.READONLY | Flag.FAST, key_access=("RO ACCESS",))
def getbit(call: Call) -> Reply:
    _, name, offset_text = call.argv
    offset = bit_offset(offset_text, call.state.limits.max_bulk_bytes)
    record = call.db.read_typed(name, RecordType.STRING)
    byte = b"" if record is None else strings.part_of(call.view, record, offset >> 3, (offset >> 3) + 1)
    return byte[0] >> (7 - (offset & 7)) & 1 if byte else 0


def _unit_is_bit(text: bytes) -> bool:
    unit = text.upper()
    if unit not in (b"BIT", b"BYTE"):
        raise SYNTAX
    return unit == b"BIT"


def _bit_range(start: int, end: int, length: int, by_bit: bool) -> tuple[int, int]:
    """The first and last bit of a range in a string of `length` bytes. When the range is empty, last < first."""
    total = length * 8 if by_bit else length
    first = max(start + total if start < 0 else start, 0)
    last = min(max(end + total if end < 0 else end, 0), total - 1)
    return (first, last) if by_bit else (first * 8, last * 8 + 7)


def _parts(call: Call, record: Record, first: int, last: int) -> Iterator[tuple[int, bytes]]:
    """Yield the bytes with the bits from `first` to `last` in parts, each with the number of its first bit."""
    at = first & ~7
    for part in strings.parts_of(call.view, record, first >> 3, (last >> 3) + 1):
        yield at, part
        at += 8 * len(part)


@manual("""
    BITCOUNT key [range: start:integer [end-unit-block: end:integer [unit: BYTE | BIT]@7.0.0]]
    Counts the set bits in the string stored at a key, or in a range of it.
    since: 2.6.0, complexity: O(N) for N bytes of the range
    history: 7.0.0 Units BYTE and BIT.
    history: 8.0.0 The end is optional.
    example: BITCOUNT string 100 200
    large: BITCOUNT string
""")
@command("bitcount", arity=-2, flags=Flag.READONLY, key_access=("RO ACCESS",))
def bitcount(call: Call) -> Reply:
    argv = call.argv
    if len(argv) > 5:
        raise SYNTAX
    start = read_integer(argv[2]) if len(argv) > 2 else 0
    by_bit = len(argv) == 5 and _unit_is_bit(argv[4])
    end = read_integer(argv[3]) if len(argv) > 3 else -1
    record = call.db.read_typed(argv[1], RecordType.STRING)
    if record is None or (start < 0 and end < 0 and start > end):
        return 0
    first, last = _bit_range(start, end, strings.length_of(record), by_bit)
    if first > last:
        return 0
    will_take(call, cost_of(call, record, last - first >> 3))
    ones = 0
    for at, part in _parts(call, record, first, last):
        ones += bits.count(part, max(first - at, 0), last - at)
    return ones


@manual("""
    BITPOS key bit:integer [range: start:integer [end-unit-block: end:integer [unit: BYTE | BIT]@7.0.0]]
    Finds the first set or clear bit in the string stored at a key, or in a range of it.
    since: 2.8.7, complexity: O(N) for N bytes of the range
    history: 7.0.0 Units BYTE and BIT.
    example: BITPOS string 1 1000
    large: BITPOS string 0 3
""")
@command("bitpos", arity=-3, flags=Flag.READONLY, key_access=("RO ACCESS",))
def bitpos(call: Call) -> Reply:
    """Finds the first one or zero in a string, or in a range of it.

    Without an explicit end, the string is treated as if infinitely many zeros followed.
    """
    argv = call.argv
    bit = read_integer(argv[2])
    if bit not in (0, 1):
        raise RedisError(b"ERR The bit argument must be 1 or 0.")
    if len(argv) > 6:
        raise SYNTAX
    start = read_integer(argv[3]) if len(argv) > 3 else 0
    by_bit = len(argv) == 6 and _unit_is_bit(argv[5])
    end = read_integer(argv[4]) if len(argv) > 4 else -1
    record = call.db.read_typed(argv[1], RecordType.STRING)
    if record is None:
        return -1 if bit else 0
    first, last = _bit_range(start, end, strings.length_of(record), by_bit)
    if first > last:
        return -1
    for at, part in _parts(call, record, first, last):
        position = bits.find(part, bit, max(first - at, 0), last - at)
        if position >= 0:
            return at + position
        will_take(call, cost_of(call, record, at - first >> 3))  # not before, because most searches end early
    return last + 1 if not bit and len(argv) < 5 else -1


@manual("""
    BITOP <operation: AND | OR | XOR | NOT | DIFF@8.2.0 | DIFF1@8.2.0 | ANDOR@8.2.0 | ONE@8.2.0> destkey key#1...
    Performs a bitwise operation on strings, stores the result, and returns its length.
    since: 2.6.0, complexity: O(N) for N bytes of all strings
    history: 8.2.0 Operations DIFF, DIFF1, ANDOR and ONE.
    example: BITOP AND new m11 m12
    large: BITOP XOR new string other-string
    large: BITOP NOT new string
    many: MSET [k{j} x] => BITOP OR new [k{j}]
""")
@command(
    "bitop",
    arity=-4,
    flags=Flag.WRITE | Flag.DENYOOM,
    keys=KeySpan(2, -1, 1),
    key_access=("OW UPDATE", "RO ACCESS"),
)
def bitop(call: Call) -> Reply:
    operation = call.argv[1].upper()
    _, _, destination, *sources = call.argv
    if operation not in bits.OPERATIONS:
        raise SYNTAX
    if operation in (b"DIFF", b"DIFF1", b"ANDOR") and len(sources) < 2:
        raise RedisError(b"ERR BITOP %b must be called with at least two source keys." % operation)
    if operation == b"NOT" and len(sources) != 1:
        raise RedisError(b"ERR BITOP NOT must be called with a single source key.")
    records = [call.db.read_typed(name, RecordType.STRING) for name in sources]
    length = max([0 if record is None else strings.length_of(record) for record in records])
    if not length:
        if call.db.delete(destination):
            call.db.notify(events.GENERIC, b"del", destination)
        return 0
    parts = _combined(call, operation, records, length)
    if length > THRESHOLDS.string_bytes:
        chunks = call.db.new_chunks(b"")
        chunks.fill(parts)
        strings.save(call.db, destination, None, chunks)
    else:
        call.db.store(destination, RecordType.STRING, b"".join(parts), edited=True)
    call.db.notify(events.STRING, b"set", destination)
    return length


def _combined(call: Call, operation: bytes, records: list[Record | None], length: int) -> Iterator[bytes]:
    """Yield the result of BITOP in parts."""
    step = _BLOCKS_PER_STEP * THRESHOLDS.block_bytes
    for at in range(0, length, step):
        end = min(at + step, length)
        yield bits.combine(operation, _part_of_each(call, records, at, end), end - at)


def _part_of_each(call: Call, records: list[Record | None], start: int, end: int) -> Iterator[bytes]:
    view = call.view
    for record in records:
        view.pause()
        if record is None:
            yield b""
        elif record.chunked:
            yield string_chunks.opened(view, record).read(start, end)
        else:
            yield strings.part_of(view, record, start, end)


_BAD_TYPE: Final = RedisError(
    b"ERR Invalid bitfield type. Use something like i16 u8. Note that u64 is not supported but i64 is."
)
_BETWEEN_PAUSES: Final = 64
_OVERFLOWS: Final = frozenset((b"WRAP", b"SAT", b"FAIL"))
_SYNTAX: Final = Syntax("GET type offset", "SET type offset value", "INCRBY type offset step", "OVERFLOW behaviour")


@dataclass(frozen=True, slots=True)
class _Operation:
    name: bytes
    signed: bool
    width: int
    offset: int
    operand: int
    overflow: bytes

    @property
    def low(self) -> int:
        return -(1 << self.width - 1) if self.signed else 0

    @property
    def high(self) -> int:
        return (1 << self.width - self.signed) - 1

    def fitted(self, value: int) -> int | None:
        """`value` after overflow handling; None for an overflow with OVERFLOW FAIL."""
        if self.low <= value <= self.high:
            return value
        if self.overflow == b"FAIL":
            return None
        if self.overflow == b"SAT":
            return self.high if value > self.high else self.low
        wrapped = value & (1 << self.width) - 1
        return wrapped - (1 << self.width) if wrapped > self.high else wrapped


def _operations(call: Call) -> list[_Operation]:
    operations: list[_Operation] = []
    overflow = b"WRAP"
    options = Options(_SYNTAX, call.argv, 2)
    while name := options.next():
        if name == b"OVERFLOW":
            overflow = options.value.upper()
            if overflow not in _OVERFLOWS:
                raise RedisError(b"ERR Invalid OVERFLOW type specified")
            continue
        words = options.values()
        signed, width = _encoding(words[0])
        offset = bit_offset(words[1], call.state.limits.max_bulk_bytes, width)
        operand = 0
        if name != b"GET":
            operand = read_integer(words[2])
            if name == b"SET" and not signed:
                operand &= (1 << 64) - 1
        operations.append(_Operation(name, signed, width, offset, operand, overflow))
        if not len(operations) % _BETWEEN_PAUSES:
            call.view.pause()
    return operations


def _encoding(text: bytes) -> tuple[bool, int]:
    width = string_to_integer(text[1:])
    signed = text.startswith(b"i")
    if (not signed and not text.startswith(b"u")) or width is None or not 1 <= width <= 63 + signed:
        raise _BAD_TYPE
    return signed, width


def _get(call: Call, operations: list[_Operation]) -> Reply:
    record = call.db.read_typed(call.argv[1], RecordType.STRING)
    data: bits.Readable = b""
    if record is not None:
        data = string_chunks.opened(call.view, record) if record.chunked else record.view
    return [
        bits.read_field(data, operation.offset, operation.width, operation.signed)
        for operation in call.view.counted(operations)
    ]


def _access_of_bitfield(argv: Sequence[bytes]) -> tuple[str, ...]:
    writes = any(word.upper() in (b"SET", b"INCRBY") for word in argv[2:])
    return ("RW ACCESS UPDATE" if writes else "RO ACCESS",)


@manual("""
    BITFIELD key [operation: GET <get-block: encoding offset> | <write: [OVERFLOW <overflow-block: WRAP | SAT | FAIL>]
        <write-operation: SET <set-block: encoding offset value:integer>
        | INCRBY <incrby-block: encoding offset increment:integer>>>]...
    Reads, sets and increments integers of any width in the string stored at a key.
    since: 3.2.0, complexity: O(1) for each operation
    example: BITFIELD string INCRBY u8 800 1
    large: BITFIELD string [SET u8 8 1]*{n//4}
""")
@command(
    "bitfield",
    arity=-2,
    flags=Flag.WRITE | Flag.DENYOOM | Flag.MANY_VALUES | Flag.AT_ONCE,
    key_access=("RW ACCESS UPDATE VARIABLE_FLAGS",),
    find_access=_access_of_bitfield,
)
def bitfield(call: Call) -> Reply:
    operations = _operations(call)
    writes = [operation for operation in operations if operation.name != b"GET"]
    if not writes:
        return _get(call, operations)
    name = call.argv[1]
    size = max(operation.offset + operation.width + 7 >> 3 for operation in writes)
    record = call.db.typed(name, RecordType.STRING)
    changed = record is None or size > strings.length_of(record)
    chunks = strings.chunks_to_edit(call.db, record, size)
    if chunks is not None:
        chunks.length = max(chunks.length, size)
        replies, differs = _apply(call, operations, chunks)
        strings.save(call.db, name, record, chunks, changed or differs)
    else:
        data = bytearray(record.view if record is not None else b"").ljust(size, b"\0")
        replies, differs = _apply(call, operations, data)
        if record is None:
            call.db.store(name, RecordType.STRING, data, edited=True)
        elif changed or differs or not record.edited:
            call.db.rewrite(record, data, edited=True)
    if changed or differs:
        call.db.notify(events.STRING, b"setbit", name)
    return replies


def _apply(call: Call, operations: list[_Operation], data: bits.Writable) -> tuple[list[int | None], bool]:
    """Return the replies, and whether a bit has changed."""
    changed = False
    replies: list[int | None] = []
    for operation in call.view.counted(operations):
        before = bits.read_field(data, operation.offset, operation.width, operation.signed)
        if operation.name == b"GET":
            replies.append(before)
            continue
        after = operation.fitted(operation.operand if operation.name == b"SET" else before + operation.operand)
        if after is None:
            replies.append(None)
            continue
        bits.write_field(data, operation.offset, operation.width, after)
        changed = changed or after != before
        replies.append(before if operation.name == b"SET" else after)
    return replies, changed


@manual("""
    BITFIELD_RO key [GET <get-block: encoding offset>]...
    Reads integers of any width in the string stored at a key.
    since: 6.0.0, complexity: O(1) for each operation
    example: BITFIELD_RO string GET u8 800
    large: BITFIELD_RO string [GET u8 8]*{n//4}
""")
@command("bitfield_ro", arity=-2, flags=Flag.READONLY | Flag.FAST, key_access=("RO ACCESS",))
def bitfield_ro(call: Call) -> Reply:
    operations = _operations(call)
    if any(operation.name != b"GET" for operation in operations):
        raise RedisError(b"ERR BITFIELD_RO only supports the GET subcommand")
    return _get(call, operations)
