"""Compresses the backups and the log entries of an archive, and reads them with or without compression.

    a backup             its plain header, and then either the plain rest or blocks that contain the rest
    a file with entries  plain records and blocks that contain whole records, in any order

    a block              <marker: 8 bytes> <size of the frame: 4 bytes> <its xxh3-64: 8 bytes> <a frame of zstd>

The first three fields are a skippable frame, so the program `zstd` reads blocks. The checksum finds damage before
anything is decompressed, and a reader expands only one block at a time.

Earlier releases would take a block for the incomplete end that a crash leaves. But they refuse a whole timeline if the
header of one backup has a newer format. So headers stay plain, and blocks are only written after such a header.
"""

from __future__ import annotations

import io
from collections.abc import Iterator
from contextlib import contextmanager
from functools import partial
from itertools import chain
from struct import Struct
from typing import BinaryIO, Final, cast

import xxhash
import zstandard

from elastickv.formats import FileSince
from elastickv.storage.backup_file import BackupReader, Header, encode_header
from elastickv.storage.codec import Corruption
from elastickv.storage.log.archive_format import decode_entries, records_in
from elastickv.storage.log.segment import Record
from elastickv.tools.part_stream import stream_of

_MARKER: Final = b"\x5e\x2a\x4d\x18\x0c\x00\x00\x00"
"""A skippable frame of 12 bytes. Neither a plain record nor the length of a key begins like this."""
_START: Final = Struct("<8sIQ")
_BLOCK_BYTES: Final = 1 << 20
"""How much of a backup is in one block."""


def is_allowed_after(backup: Header | None) -> bool:
    """Return whether a timeline with this backup may have blocks."""
    return backup is not None and backup.format_version >= FileSince.COMPRESSED_ARCHIVES


def is_block(data: bytes) -> bool:
    return data.startswith(_MARKER)


def _block_of(data: bytes) -> bytes:
    frame = zstandard.compress(data)
    return _START.pack(_MARKER, len(frame), xxhash.xxh3_64_intdigest(frame)) + frame


def _frame_at(data: bytes, offset: int) -> tuple[bytes, int] | None:
    """Return the frame of the block that begins at `offset`, and its end; None when it is damaged or incomplete."""
    start = offset + _START.size
    if start > len(data):
        return None
    marker, size, checksum = _START.unpack_from(data, offset)
    frame = data[start : start + size]
    is_intact = marker == _MARKER and len(frame) == size and xxhash.xxh3_64_intdigest(frame) == checksum
    return (frame, start + size) if is_intact else None


# -- log entries ------------------------------------------------------------------------------------------------------


def compress_records(records: bytes) -> bytes:
    """Return a block with these records, or the records themselves if that is not larger."""
    return min(records, _block_of(records), key=len)


def stored_records(data: bytes) -> Iterator[Record]:
    """Yield the records of a file, up to the first record or block that is damaged, or incomplete after a crash."""
    return chain.from_iterable(map(_records_of, _parts_of(data)))


def stored_records_backwards(data: bytes) -> Iterator[Record]:
    """Like `stored_records`, beginning with the last one."""
    for part in reversed(list(_parts_of(data))):
        yield from reversed(_records_of(part))


def _parts_of(data: bytes) -> Iterator[Record | bytes]:
    offset = 0
    while found := decode_entries(data, offset) or _frame_at(data, offset):
        part, offset = found
        yield part


def _records_of(part: Record | bytes) -> list[Record]:
    return [part] if isinstance(part, Record) else list(records_in(zstandard.decompress(part)))


# -- backups ----------------------------------------------------------------------------------------------------------


@contextmanager
def compressing(file: BinaryIO) -> Iterator[BinaryIO]:
    """Return a target for a plain backup. It reaches `file` compressed, if its format allows that."""
    target = _Compressor(file)
    yield cast(BinaryIO, target)
    target.write_blocks(1)


class _Compressor:
    def __init__(self, file: BinaryIO) -> None:
        self._file = file
        self._rest = bytearray()
        self._header: Header | None = None

    def write(self, data: bytes) -> None:
        self._rest += data
        self.write_blocks(_BLOCK_BYTES)

    def write_blocks(self, least_bytes: int) -> None:
        while len(self._rest) >= least_bytes:
            data = bytes(self._rest[:_BLOCK_BYTES])
            if self._header is None:
                reader = BackupReader(io.BytesIO(data), "the backup")
                self._header, data = reader.header, data[: reader.read_bytes]
                self._file.write(data)
            else:
                self._file.write(_block_of(data) if is_allowed_after(self._header) else data)
            del self._rest[: len(data)]


def read_backup(file: BinaryIO, name: str, size_bytes: int = 0) -> BackupReader:
    """Return a reader for a plain or compressed backup in a file of `size_bytes`. Raises Corruption."""
    header = encode_header(BackupReader(file, name).header)
    start = file.read(_START.size)
    if is_block(start):  # the size of the file does not tell how much there is to read
        return BackupReader(stream_of(chain([header], _expanded(start, file, name)), None), name)
    rest = iter(partial(file.read, _BLOCK_BYTES), b"")
    return BackupReader(stream_of(chain([header, start], rest), None), name, size_bytes)


def _expanded(start: bytes, file: BinaryIO, name: str) -> Iterator[bytes]:
    while start:
        size = _START.unpack(start)[1] if len(start) == _START.size else 0
        block = start + file.read(min(size, 2 * _BLOCK_BYTES))  # the size may be damaged
        if len(block) < _START.size + size:
            raise Corruption(f"{name} is damaged or incomplete")
        if (found := _frame_at(block, 0)) is None:
            raise Corruption(f"{name} is damaged: its checksum does not match")
        yield zstandard.decompress(found[0])
        start = file.read(_START.size)
