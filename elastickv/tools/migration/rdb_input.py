"""Reads the values of an RDB file, which may be larger than the memory."""

from __future__ import annotations

import tempfile
from typing import IO, Final, Protocol

from elastickv.redis_api.codecs import rdb
from elastickv.redis_api.codecs.crc64 import crc64
from elastickv.redis_api.values import rdb_values
from elastickv.redis_api.values.records import RecordType
from elastickv.redis_api.values.stream import rdb_streams
from elastickv.tools.migration.backlog import no_room

_STEP: Final = 1 << 20

_LAYOUTS: Final = {
    **dict.fromkeys((0, 9, 10, 11, 12, 13, 16, 17, 20, 23), "s"),
    **dict.fromkeys((1, 2, 14), "*s"),
    3: "*st",
    4: "*ss",
    5: "*s8",
    18: "*ls",
    22: "*lss",
    24: "8*lss",
    25: "8s",
}
"""By type: s is a string, l a length, t a score as text, 8 eight bytes, and * the count of what follows it."""
_LAYOUTS_OF_VALKEY: Final = _LAYOUTS | {22: "*ss8"}
_NODES_OF_STREAM: Final = "*ss"


class Source(Protocol):
    def read(self, size: int, /) -> bytes: ...


class Incomplete(ValueError):
    """The source has ended too early."""


class SourceReader(rdb.Reader):
    """Allocates no more than the source really has, whatever a damaged length says."""

    def __init__(self, source: Source, *, valkey: bool = False) -> None:
        super().__init__(b"", at=0)
        self._source = source
        self.valkey = valkey
        self.string_bytes = 0
        """The decompressed size of all strings that were skipped."""

    def take(self, size: int) -> bytes:
        if size > _STEP:
            return b"".join([self.take(min(_STEP, size - done)) for done in range(0, size, _STEP)])
        data = self._source.read(size)
        self.at += len(data)
        if len(data) != size:
            raise Incomplete
        return data

    def skip(self, size: int) -> None:
        while size > 0:
            self.take(min(size, _STEP))
            size -= _STEP

    def skip_string(self) -> int:
        size = super().skip_string()
        self.string_bytes += size
        return size


def skip_value(kind: int, reader: rdb.Reader) -> None:
    """Read a value to its end without decoding its strings. Raises BadFormat and Incomplete."""
    if rdb_values.type_of(kind, reader.valkey) is RecordType.STREAM:
        skip_nodes(reader)
        rdb_streams.read_rest(reader, kind)
    else:
        _skip((_LAYOUTS_OF_VALKEY if reader.valkey else _LAYOUTS)[kind], reader)


def skip_nodes(reader: rdb.Reader) -> None:
    """Skip the entries of a stream."""
    _skip(_NODES_OF_STREAM, reader)


def _skip(layout: str, reader: rdb.Reader, times: int = 1) -> None:
    parts, _, repeated = layout.partition("*")
    for _ in range(times):
        for part in parts:
            if part == "s":
                reader.skip_string()
            elif part == "l":
                reader.length()
            elif part == "8":
                reader.take(8)
            elif (size := reader.take(1)[0]) < 253:  # otherwise not a number, or infinite
                reader.take(size)
    if repeated:
        _skip(repeated, reader, reader.length())


class Recording:
    """A source that calculates the checksum of what is read, and can keep a part of it."""

    def __init__(self, source: Source) -> None:
        self._source = source
        self._crc = 0
        self._recent = bytearray()
        self._keeping = False
        self._file: IO[bytes] | None = None

    def read(self, size: int, /) -> bytes:
        data = self._source.read(size)
        self._recent += data
        if len(self._recent) > _STEP:
            self._flush()
        return data

    def checksum(self) -> int:
        self._flush()
        return self._crc

    def keep(self) -> None:
        """Begin to keep what is read."""
        self.close()
        self._flush()
        self._keeping = True

    def kept(self) -> bytes | IO[bytes]:
        """Stop keeping, and return what was kept. A file stays open until the next call of `keep` or `close`."""
        if self._file is not None:
            self._flush()
        self._keeping = False
        return self._file or bytes(self._recent)

    def close(self) -> None:
        if self._file is not None:
            self._file.close()
            self._file = None

    def _flush(self) -> None:
        self._crc = crc64(self._recent, self._crc)
        if self._keeping:
            try:
                self._file = self._file or tempfile.TemporaryFile()  # noqa: SIM115 (it outlives this call)
                self._file.write(self._recent)
                self._file.flush()
            except OSError as error:
                raise no_room(error) from None
        self._recent.clear()
