"""Commands for parts of strings: APPEND, STRLEN, GETRANGE, SETRANGE and LCS."""

from __future__ import annotations

from functools import partial
from typing import Final

from elastickv.redis_api.codecs import lcs
from elastickv.redis_api.codecs.arguments import integer as read_integer
from elastickv.redis_api.codecs.errors import STRING_TOO_LONG, RedisError
from elastickv.redis_api.codecs.options import Options, Syntax
from elastickv.redis_api.commands.string_replies import cost_of, part_reply, will_take
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table.documentation import manual
from elastickv.redis_api.table.registry import COMMANDS, Flag, KeySpan, Reply
from elastickv.redis_api.values import events
from elastickv.redis_api.values.records import Record, RecordType
from elastickv.redis_api.values.string import strings

command = partial(COMMANDS.command, group="string")

_EDITS: Final = Flag.WRITE | Flag.DENYOOM
_LCS_SYNTAX: Final = Syntax("IDX", "LEN", "WITHMATCHLEN", "MINMATCHLEN length")
_LCS_CELL_BYTES: Final = 4
"""The size of a cell in Redis' table, needed for the same limit on the memory of LCS."""
_LCS_CELLS_PER_ELEMENT: Final = 256
_LCS_BYTES_PER_ELEMENT: Final = 16
"""This many cells, or bytes, take as long as one element of a collection (`will_read`)."""


def _write(call: Call, record: Record | None, offset: int, value: bytes) -> None:
    """Write a part of the string, which grows as needed."""
    db, name = call.db, call.argv[1]
    end = offset + len(value)
    if end > call.state.limits.max_bulk_bytes:
        raise STRING_TOO_LONG
    call.view.check_size(len(value))
    will_take(call, len(value) if record is None else cost_of(call, record, len(value)))
    chunks = strings.chunks_to_edit(db, record, end)
    if chunks is not None:
        chunks.write(offset, value)
        strings.save(db, name, record, chunks)
    elif record is None:
        db.store(name, RecordType.STRING, bytes(offset) + value, edited=True)
    else:
        old = record.view
        db.rewrite(record, old[:offset], bytes(max(offset - len(old), 0)), value, old[end:], edited=True)


@manual("""
    APPEND key value
    Appends to the string stored at a key, and returns its new length.
    since: 2.0.0, complexity: O(1), apart from copying the argument
    example: APPEND string x
    large: APPEND string x
""")
@command("append", arity=3, flags=_EDITS | Flag.FAST, key_access=("RW INSERT",))
def append(call: Call) -> Reply:
    _, name, tail = call.argv
    record = call.db.typed(name, RecordType.STRING)
    length = 0 if record is None else strings.length_of(record)
    if record is None:
        call.db.set_string(name, tail)
    elif tail or not record.edited:
        _write(call, record, length, tail)
    call.db.notify(events.STRING, b"append", name)
    return length + len(tail)


@manual("""
    STRLEN key
    Returns the length of the string stored at a key.
    since: 2.2.0, complexity: O(1)
    example: STRLEN string
    large: STRLEN string
""")
@command("strlen", arity=2, flags=Flag.READONLY | Flag.FAST, key_access=("RO",))
def strlen(call: Call) -> Reply:
    record = call.db.read_typed(call.argv[1], RecordType.STRING)
    return strings.length_of(record) if record is not None else 0


@manual("""
    GETRANGE key start:integer end:integer
    Returns a part of the string stored at a key; negative offsets count from the end.
    since: 2.4.0, complexity: O(N) for N bytes returned
    example: GETRANGE string 1000 1010
    large: GETRANGE string 0 -1

    SUBSTR key start:integer end:integer
    Returns a part of the string stored at a key. This is the old name of GETRANGE.
    since: 1.0.0, complexity: O(N) for N bytes returned
    example: SUBSTR string 1000 1010
    large: SUBSTR string 0 -1
""")
@command("getrange", arity=4, flags=Flag.READONLY, key_access=("RO ACCESS",))
@command("substr", arity=4, flags=Flag.READONLY, key_access=("RO ACCESS",))
def getrange(call: Call) -> Reply:
    _, name, start_text, end_text = call.argv
    start, end = read_integer(start_text), read_integer(end_text)
    record = call.db.read_typed(name, RecordType.STRING)
    if record is None or (start < 0 and end < 0 and start > end):
        return b""
    length = strings.length_of(record)
    start = max(start + length if start < 0 else start, 0)
    end = max(end + length if end < 0 else end, 0)
    start, end = min(start, length), min(end + 1, length)
    return part_reply(call, record, start, end) if record.chunked else strings.part_of(call.view, record, start, end)


@manual("""
    SETRANGE key offset value
    Overwrites a part of the string stored at a key. The string is padded with zero bytes if it is too short.
    since: 2.2.0, complexity: O(1), apart from copying the argument
    example: SETRANGE string {i}00 y
    large: SETRANGE new {length} x
""")
@command("setrange", arity=4, flags=_EDITS | Flag.AT_ONCE, key_access=("RW UPDATE",))
def setrange(call: Call) -> Reply:
    _, name, offset_text, value = call.argv
    offset = read_integer(offset_text)
    if offset < 0:
        raise RedisError(b"ERR offset is out of range")
    record = call.db.typed(name, RecordType.STRING)
    length = 0 if record is None else strings.length_of(record)
    if not value:
        return length
    _write(call, record, offset, value)
    call.db.notify(events.STRING, b"setrange", name)
    return max(offset + len(value), length)


@manual("""
    LCS key1:key key2:key [LEN] [IDX] [MINMATCHLEN min-match-len:integer] [WITHMATCHLEN]
    Returns the longest common subsequence of two strings, its length, or its positions.
    since: 7.0.0, complexity: O(N*M) for strings of N and M bytes
    example: LCS m11 m12
    large: SET a {'ab'*1500} ; SET b {'ba'*1500} ; LCS a b LEN ; LCS a b IDX
""")
@command("lcs", arity=-3, flags=Flag.READONLY, keys=KeySpan(1, 2, 1), key_access=("RO ACCESS",))
def lcs_(call: Call) -> Reply:
    argv = call.argv
    records = [call.db.read(name) for name in argv[1:3]]
    if any(record is not None and record.type is not RecordType.STRING for record in records):
        raise RedisError(b"ERR The specified keys must contain string values")
    least = 0
    options = Options(_LCS_SYNTAX, argv, 3)
    while option := options.next():
        if option == b"MINMATCHLEN":
            least = read_integer(options.value)
    want_length, want_index = b"LEN" in options.given, b"IDX" in options.given
    if want_length and want_index:
        raise RedisError(b"ERR If you want both the length and indexes, please just use IDX.")
    first, second = _compared(call, records)
    if want_length:
        return lcs.length(first, second, call.view.pause)
    pieces = lcs.pieces(first, second, call.view.pause)
    if not want_index:
        return b"".join([first[piece.first_start : piece.first_end + 1] for piece in reversed(pieces)])
    matches: list[Reply] = []
    for piece in call.view.counted(pieces):
        if piece.length >= least:
            match: list[Reply] = [[piece.first_start, piece.first_end], [piece.second_start, piece.second_end]]
            if b"WITHMATCHLEN" in options.given:
                match.append(piece.length)
            matches.append(match)
    return {b"matches": matches, b"len": sum(piece.length for piece in pieces)}


def _compared(call: Call, records: list[Record | None]) -> list[bytes]:
    """Read the two strings of LCS, unless one is empty."""
    lengths = [0 if record is None else strings.length_of(record) for record in records]
    cells = (lengths[0] + 1) * (lengths[1] + 1)
    if cells * _LCS_CELL_BYTES > call.state.limits.max_bulk_bytes:
        raise RedisError(b"ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len")
    if not all(lengths):
        return [b"", b""]
    call.view.will_read(cells // _LCS_CELLS_PER_ELEMENT + sum(lengths) // _LCS_BYTES_PER_ELEMENT)
    found = [record for record in records if record is not None]
    return [b"".join(strings.parts_of(call.view, record, 0, strings.length_of(record))) for record in found]
