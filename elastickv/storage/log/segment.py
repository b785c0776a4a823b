"""The files of the Raft log, which are called segments, and the format of their records.

A record is what one call of `DiskLog.persist` writes. It contains the complete hard state, and says: "after the entry
with this index and term, the log continues with these entries, and ends". So every record can be understood without the
records before it, and a log can begin with any record.

    marker          8 random bytes, the same for all records of a file: its name
    checksum        of everything that follows
    size            of the whole record
    number          1 for the first record of the log, then always one more
    hard state      term, commit index, vote
    previous entry  index, term
    entries         term, kind, size and data of each

**Preallocation.** A file grows by a larger step than a record, and the rest of the step is filled with zeros. A full
file is used again when its entries are not needed any more. So most writes change only blocks that are already
allocated and written, and `fdatasync` does not have to write metadata of the file system.

**Finding the records.** A file that is used again gets a new name, and so a new marker. Its old records do not have
this marker, so they are never taken for new ones. Neither are the data of clients, because clients do not know the
marker. When a record is damaged, the following ones are still found by their marker.
"""

from __future__ import annotations

import os
import secrets
import struct
from collections.abc import Iterator, Sequence
from dataclasses import dataclass
from pathlib import Path

import xxhash

from elastickv.process import system_calls
from elastickv.raft.types import Entry, EntryKind, HardState
from elastickv.thresholds import THRESHOLDS

SUFFIX = ".segment"

_START = struct.Struct("<8sQ")
"""Marker and checksum."""
_HEAD = struct.Struct("<QQQQQQII")
"""Size, number, term, commit index, index and term of the previous entry, size of the vote, number of entries. The vote
and the entries follow."""
_FIXED_BYTES = _START.size + _HEAD.size
_ENTRY = struct.Struct("<QQB")
_pack_entry = _ENTRY.pack
_checksum = xxhash.xxh3_64_intdigest
_KINDS = {int(kind): kind for kind in EntryKind}
_READ_AHEAD_PIECE_BYTES = 128 << 10


@dataclass(slots=True)
class Record:
    number: int
    hard_state: HardState
    previous_index: int
    previous_term: int
    entries: Sequence[Entry]


def encode(marker: bytes, record: Record) -> bytearray:
    return bytearray().join(_pieces(marker, record)[0])


def _pieces(marker: bytes, record: Record) -> tuple[list[bytes | bytearray], int]:
    """Return the encoded record in pieces, usually in one, and its size."""
    hard_state = record.hard_state
    vote = hard_state.vote.encode()
    parts = [bytes(_FIXED_BYTES), vote]
    pieces: list[bytes | bytearray] = []
    for entry in record.entries:
        data = entry.data
        if len(data) <= THRESHOLDS.log_joined_bytes:
            parts += _pack_entry(entry.term, len(data), entry.kind), data
        else:
            pieces += bytearray().join([*parts, _pack_entry(entry.term, len(data), entry.kind)]), data
            parts = []
    if parts:
        pieces.append(bytearray().join(parts))
    first = pieces[0]
    size = sum(map(len, pieces))
    _HEAD.pack_into(
        first,
        _START.size,
        size,
        record.number,
        hard_state.term,
        hard_state.commit,
        record.previous_index,
        record.previous_term,
        len(vote),
        len(record.entries),
    )
    if len(pieces) == 1:
        checksum = _checksum(memoryview(first)[_START.size :])
    else:
        state = xxhash.xxh3_64(memoryview(first)[_START.size :])
        for piece in pieces[1:]:
            state.update(piece)
        checksum = state.intdigest()
    _START.pack_into(first, 0, marker, checksum)
    return pieces, size


def decode(marker: bytes, data: bytes, offset: int = 0) -> tuple[Record, int] | None:
    """Return the record at this offset and the offset of its end, or None when there is no complete record."""
    at = offset + _FIXED_BYTES
    if at > len(data):
        return None
    found, checksum = _START.unpack_from(data, offset)
    size, number, term, commit, previous_index, previous_term, vote_size, count = _HEAD.unpack_from(
        data, offset + _START.size
    )
    end = offset + size
    if found != marker or not at <= end <= len(data):
        return None
    if _checksum(memoryview(data)[offset + _START.size : end]) != checksum:
        return None
    vote = data[at : at + vote_size].decode()
    at += vote_size
    entries = []
    for index in range(previous_index + 1, previous_index + 1 + count):
        entry_term, length, kind = _ENTRY.unpack_from(data, at)
        at += _ENTRY.size
        entries.append(Entry(entry_term, index, data[at : at + length], _KINDS[kind]))
        at += length
    return Record(number, HardState(term, vote, commit), previous_index, previous_term, entries), end


def _records_in(marker: bytes, data: bytes) -> Iterator[tuple[Record, int, int]]:
    offset = data.find(marker)
    while offset >= 0:
        found = decode(marker, data, offset)
        if found is None:
            offset = data.find(marker, offset + 1)
            continue
        record, end = found
        yield record, offset, end
        offset = data.find(marker, end)


def new_path(directory: Path) -> Path:
    """Return the name of a new file."""
    return directory / f"{secrets.token_hex(8)}{SUFFIX}"


class Segment:
    def __init__(self, path: Path, step_bytes: int) -> None:
        """Open or create a file. It grows in steps of `step_bytes`."""
        self.path = path
        self._marker = bytes.fromhex(path.stem)
        self._step_bytes = step_bytes
        self.is_retired = False
        """The file gets no further records, and is removed instead of being used again."""
        self._descriptor = os.open(path, os.O_RDWR | os.O_CREAT | os.O_CLOEXEC, 0o600)
        self.size = os.fstat(self._descriptor).st_size

    def discard_records(self) -> None:
        """Change the name of the file, and so the marker. The caller syncs the directory."""
        path = new_path(self.path.parent)
        self.path.rename(path)
        self.path = path
        self._marker = bytes.fromhex(path.stem)

    def write(self, offset: int, record: Record) -> int:
        """Write a record durably, and return the offset of its end."""
        pieces, size = _pieces(self._marker, record)
        end = offset + size
        if end > self.size:
            zeros = bytes(-end % self._step_bytes)
            if size > THRESHOLDS.log_joined_bytes:
                pieces.append(zeros)
            else:
                pieces[0] += zeros
        for piece in pieces:
            rest = memoryview(piece)
            while rest:
                written = os.pwrite(self._descriptor, rest, offset)
                rest = rest[written:]
                offset += written
                self.size = max(self.size, offset)
        os.fdatasync(self._descriptor)
        return end

    def shorten(self, size: int) -> None:
        """Return the space after the records to the file system."""
        os.ftruncate(self._descriptor, size)
        self.size = size

    def read(self, offset: int, size: int) -> list[Record]:
        """Return the intact records in this part of the file."""
        return [record for record, _, _ in _records_in(self._marker, os.pread(self._descriptor, size, offset))]

    def read_ahead(self, offset: int, size: int) -> None:
        """Let the kernel load this part of the file, without waiting for it."""
        # The kernel shortens a request to what the disk takes at once.
        for start in range(offset, offset + size, _READ_AHEAD_PIECE_BYTES):
            system_calls.advise(self._descriptor, start, _READ_AHEAD_PIECE_BYTES, os.POSIX_FADV_WILLNEED)

    def first_number(self) -> int:
        """Return the number of the first intact record, or 0. Usually this reads only that record."""
        head = os.pread(self._descriptor, _FIXED_BYTES, 0)
        if len(head) == _FIXED_BYTES and head.startswith(self._marker):
            size = min(_HEAD.unpack_from(head, _START.size)[0], self.size)
            if found := decode(self._marker, os.pread(self._descriptor, size, 0)):
                return found[0].number
        return next((record.number for record, _, _ in self.records()), 0)

    def records(self) -> Iterator[tuple[Record, int, int]]:
        """Yield each intact record with its start offset and its end offset."""
        return _records_in(self._marker, self.path.read_bytes())

    def close(self) -> None:
        os.close(self._descriptor)
