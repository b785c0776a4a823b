"""The format in which log entries are archived: the records of the Raft log, one after the other.

Every record names the entry before its own ones. So gaps are noticed, and each part of an archive can be understood
alone.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from elastickv.raft.types import Entry, HardState
from elastickv.storage.log.segment import Record, decode, encode

_MARKER: Final = b"archive\n"


def encode_entries(previous_index: int, previous_term: int, entries: Sequence[Entry]) -> bytes:
    return bytes(encode(_MARKER, Record(0, HardState(), previous_index, previous_term, entries)))


def decode_entries(data: bytes, offset: int = 0) -> tuple[Record, int] | None:
    """Return the record that begins at `offset`, and its end; None when it is damaged or incomplete."""
    return decode(_MARKER, data, offset)


def records_in(data: bytes) -> Iterator[Record]:
    """Yield the records of a file, up to the first that is damaged, or incomplete after a crash."""
    offset = 0
    while found := decode_entries(data, offset):
        record, offset = found
        yield record
