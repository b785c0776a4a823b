"""The format of a backup: all keys and values of a cluster after one log entry, in the order of the keys.

    "elastickv backup" and a line feed
    <length of the header: 8 bytes> <header: JSON>
    <length of the key: 8 bytes> <length of the value: 8 bytes> <key> <value>    for each key
    <0: 8 bytes> <length of the end: 8 bytes> <end: JSON>                        like an empty key, which cannot exist

The end contains a digest of the header, and one of all keys and values, which is the same as that of
`elastickv status --digest`. So a backup can be compared with a node, and a damaged or incomplete one is detected.

The file is not compressed, and the same data results in the same bytes. So programs that find known parts of a file,
such as restic, store the parts in which no key has changed only once.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Iterator
from dataclasses import dataclass
from itertools import chain
from struct import Struct
from typing import Final, Protocol

import orjson
import xxhash

from elastickv.storage.codec import Corruption, load_object
from elastickv.storage.engine import MAX_KEY_BYTES
from elastickv.thresholds import THRESHOLDS

MAGIC: Final = b"elastickv backup\n"
_LENGTH: Final = Struct(">Q")
_LENGTHS: Final = Struct(">QQ")
LENGTHS_BYTES: Final = _LENGTHS.size
_LONGEST_HEADER: Final = 1 << 20


class Source(Protocol):
    """A binary file, or a pipe."""

    def read(self, size: int, /) -> bytes: ...


@dataclass(frozen=True, slots=True)
class Header:
    """Where the data of a backup comes from."""

    format_version: int
    """The format version of the keys and values."""
    release: str
    cluster_id: str
    index: int
    """The last log entry in the data."""
    term: int
    unix_ms: int
    """When the backup began."""
    time_corrections: tuple[tuple[int, int], ...] = ()
    """See `kv.time_corrections`. Only in format 3."""

    @property
    def steady_ms(self) -> int:
        """When the backup began, in steady time, which corrections of the cluster time do not move."""
        at, to = self.time_corrections[-1] if self.time_corrections else (0, 0)
        return self.unix_ms + at - to


@dataclass(frozen=True, slots=True)
class End:
    keys: int
    digest: str
    """xxh3-128 of all keys and values with their lengths, hexadecimal."""


def encode_lengths(key: bytes, value: bytes) -> bytes:
    return _LENGTHS.pack(len(key), len(value))


def encode_pair(key: bytes, value: bytes) -> bytes:
    return encode_lengths(key, value) + key + value


def encode_pairs(pairs: list[tuple[bytes, bytes]]) -> bytes:
    """Like `encode_pair` for each, with fewer calls and copies."""
    pack = _LENGTHS.pack
    return b"".join([part for key, value in pairs for part in (pack(len(key), len(value)), key, value)])


def last_key_in(encoded_pairs: bytes) -> bytes:
    at = key_at = key_bytes = 0
    while at < len(encoded_pairs):
        key_bytes, value_bytes = _LENGTHS.unpack_from(encoded_pairs, at)
        key_at = at + LENGTHS_BYTES
        at = key_at + key_bytes + value_bytes
    return encoded_pairs[key_at : key_at + key_bytes]


def encode_header(header: Header) -> bytes:
    text = orjson.dumps({"version": header.format_version, **_fields(header)})
    return MAGIC + _LENGTH.pack(len(text)) + text


def encode_end(header: Header, end: End) -> bytes:
    record = {"keys": end.keys, "xxh3_128": end.digest, "header_xxh3_128": _digest_of(header)}
    return encode_pair(b"", orjson.dumps(record))


def _fields(header: Header) -> dict[str, object]:
    names = ("release", "cluster_id", "index", "term", "unix_ms")
    fields = {name: getattr(header, name) for name in names}
    return fields | ({"time_corrections": header.time_corrections} if header.time_corrections else {})


def _digest_of(header: Header) -> str:
    return xxhash.xxh3_128_hexdigest(encode_header(header))


class BackupReader:
    """Reads a backup, and verifies it. All methods raise Corruption."""

    def __init__(self, source: Source, name: str, size_bytes: int = 0) -> None:
        """Read the header. `name` is the name of the file for messages, and `size_bytes` its size, if that is known."""
        self.size_bytes = size_bytes
        self.read_bytes = len(MAGIC)
        self._source = source
        self._name = name
        if source.read(len(MAGIC)) != MAGIC:
            raise Corruption(f"{name} is not a backup of Elastickv")
        (size,) = _LENGTH.unpack(self._read(_LENGTH.size))
        if size > _LONGEST_HEADER:
            raise Corruption(f"{name} is damaged: its header cannot be read")
        record = load_object(self._read(size), f"the header of {name}")
        try:
            self.header = Header(
                format_version=record["version"],
                release=str(record["release"]),
                cluster_id=str(record["cluster_id"]),
                index=int(record["index"]),
                term=int(record["term"]),
                unix_ms=int(record["unix_ms"]),
                time_corrections=tuple((int(at), int(to)) for at, to in record.get("time_corrections", ())),
            )
        except (KeyError, TypeError, ValueError) as error:
            raise Corruption(f"{name} is damaged: {error!r}") from error
        self.end: End | None = None
        """The number of keys and their digest, after all of them were read and are intact."""

    def pairs(self) -> Iterator[tuple[bytes, bytes]]:
        """Yield all keys and values. They are only verified when the iteration ends."""
        return chain.from_iterable(self.blocks())

    def blocks(self) -> Iterator[list[tuple[bytes, bytes]]]:
        """Like `pairs`, with a list for each read of the source."""
        for block, records in self._blocks():
            yield [(block[key:value], block[value:end]) for key, value, end in records]

    def check(self) -> None:
        """Read and verify the rest of the backup."""
        deque(self._blocks(), maxlen=0)

    def _blocks(self) -> Iterator[tuple[bytes, list[tuple[int, int, int]]]]:
        """Yield parts of the file, each with the offsets of the key, the value and the end of its whole records."""
        total, keys, block, unpack = xxhash.xxh3_128(), 0, b"", _LENGTHS.unpack_from
        while True:
            records, at, size = [], 0, len(block)
            while (end := (key := at + LENGTHS_BYTES)) <= size:
                key_bytes, value_bytes = unpack(block, at)
                end = key + key_bytes + value_bytes
                if end > size or not 0 < key_bytes <= MAX_KEY_BYTES:
                    break
                records.append((key, key + key_bytes, end))
                at = end
            total.update(memoryview(block)[:at])
            keys += len(records)
            if records:
                yield block, records
            if end <= size:
                break
            block = block[at:] + self._read(end - size, THRESHOLDS.backup_block_bytes)
        found = End(keys, total.hexdigest())
        if block[at:] != encode_end(self.header, found) or self._source.read(1):
            raise Corruption(f"{self._name} is damaged: its checksum does not match")
        self.end = found

    def _read(self, size: int, preferred_size: int = 0) -> bytes:
        """Return at least `size` bytes."""
        try:
            data = self._source.read(max(size, preferred_size))
        except (OverflowError, MemoryError, ValueError):  # a damaged length
            data = b""
        if len(data) < size:
            raise Corruption(f"{self._name} is damaged or incomplete")
        self.read_bytes += len(data)
        return data
