"""Commands for parts of strings: APPEND, STRLEN, GETRANGE, SETRANGE and LCS.

A write copies the string once; a read copies only the part that is returned.
"""

from __future__ import annotations

from functools import partial
from typing import Final

from elastickv.redis_api.codecs import lcs
from elastickv.redis_api.codecs.arguments import integer as read_integer
from elastickv.redis_api.codecs.errors import STRING_TOO_LONG, SYNTAX, RedisError
from elastickv.redis_api.execution.session import Call
from elastickv.redis_api.table.registry import COMMANDS, Flag, KeySpan, Reply
from elastickv.redis_api.values import events
from elastickv.redis_api.values.records import Record, RecordType

command = partial(COMMANDS.command, group="string")

_LCS_CELL_BYTES: Final = 4
"""The size of a cell in Redis' table, needed for the same limit on the memory of LCS."""


@command("append", arity=3, flags=Flag.WRITE | Flag.DENYOOM | Flag.FAST, key_access=("RW INSERT",))
def append(call: Call) -> Reply:
    _, name, tail = call.argv
    record = call.db.typed(name, RecordType.STRING)
    if record is None:
        call.db.store(name, RecordType.STRING, tail)
        call.db.notify(events.STRING, b"append", name)
        return len(tail)
    length = record.length + len(tail)
    if length > call.state.max_bulk_bytes:
        raise STRING_TOO_LONG
    if tail or not record.edited:
        call.db.rewrite(record, record.view, tail, edited=True)
    call.db.notify(events.STRING, b"append", name)
    return length


@command("strlen", arity=2, flags=Flag.READONLY | Flag.FAST, key_access=("RO",))
def strlen(call: Call) -> Reply:
    record = call.db.read_typed(call.argv[1], RecordType.STRING)
    return record.length if record is not None else 0


@command("getrange", arity=4, flags=Flag.READONLY, key_access=("RO ACCESS",))
@command("substr", arity=4, flags=Flag.READONLY, key_access=("RO ACCESS",))
def getrange(call: Call) -> Reply:
    _, name, start_text, end_text = call.argv
    start, end = read_integer(start_text), read_integer(end_text)
    record = call.db.read_typed(name, RecordType.STRING)
    if record is None or (start < 0 and end < 0 and start > end):
        return b""
    length = record.length
    start = max(start + length if start < 0 else start, 0)
    end = max(end + length if end < 0 else end, 0)
    return record.part(start, end + 1)


@command("setrange", arity=4, flags=Flag.WRITE | Flag.DENYOOM, key_access=("RW UPDATE",))
def setrange(call: Call) -> Reply:
    _, name, offset_text, value = call.argv
    offset = read_integer(offset_text)
    if offset < 0:
        raise RedisError(b"ERR offset is out of range")
    record = call.db.typed(name, RecordType.STRING)
    if not value:
        return record.length if record is not None else 0
    end = offset + len(value)
    if end > call.state.max_bulk_bytes:
        raise STRING_TOO_LONG
    call.view.check_size(end)  # before this much memory is allocated
    if record is None:
        call.db.store(name, RecordType.STRING, bytes(offset) + value, edited=True)
        call.db.notify(events.STRING, b"setrange", name)
        return end
    old = record.view
    call.db.rewrite(record, old[:offset], bytes(max(offset - len(old), 0)), value, old[end:], edited=True)
    call.db.notify(events.STRING, b"setrange", name)
    return max(end, len(old))


@command("lcs", arity=-3, flags=Flag.READONLY, keys=KeySpan(1, 2, 1), key_access=("RO ACCESS",))
def lcs_(call: Call) -> Reply:
    argv = call.argv
    records = [call.db.read(name) for name in argv[1:3]]
    if any(record is not None and record.type is not RecordType.STRING for record in records):
        raise RedisError(b"ERR The specified keys must contain string values")
    want_length = want_index = with_lengths = False
    least = 0
    at = 3
    while at < len(argv):
        option = argv[at].upper()
        if option == b"IDX":
            want_index = True
        elif option == b"LEN":
            want_length = True
        elif option == b"WITHMATCHLEN":
            with_lengths = True
        elif option == b"MINMATCHLEN" and at + 1 < len(argv):
            at += 1
            least = read_integer(argv[at])
        else:
            raise SYNTAX
        at += 1
    if want_length and want_index:
        raise RedisError(b"ERR If you want both the length and indexes, please just use IDX.")
    first, second = (_bytes(record) for record in records)
    if (len(first) + 1) * (len(second) + 1) * _LCS_CELL_BYTES > call.state.max_bulk_bytes:
        raise RedisError(b"ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len")
    if want_length:
        return lcs.length(first, second)
    pieces = lcs.pieces(first, second)
    if not want_index:
        return b"".join(first[piece.first_start : piece.first_end + 1] for piece in reversed(pieces))
    matches: list[Reply] = []
    for piece in pieces:
        if piece.length >= least:
            match: list[Reply] = [[piece.first_start, piece.first_end], [piece.second_start, piece.second_end]]
            if with_lengths:
                match.append(piece.length)
            matches.append(match)
    return {b"matches": matches, b"len": sum(piece.length for piece in pieces)}


def _bytes(record: Record | None) -> bytes:
    return record.payload if record is not None else b""
