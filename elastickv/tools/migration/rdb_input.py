"""Reads the values of an RDB file, which may be larger than the memory."""

from __future__ import annotations

import tempfile
from typing import IO, Final, Protocol

from elastickv.redis_api.codecs import rdb
from elastickv.redis_api.codecs.crc64 import crc64
from elastickv.tools.migration.backlog import no_room

_STEP: Final = 1 << 20


class Source(Protocol):
    def read(self, size: int, /) -> bytes: ...


class Incomplete(ValueError):
    """The source has ended too early."""


class SourceReader(rdb.Reader):
    """Reads from a stream, and allocates no more than the stream really has, whatever a damaged length says."""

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
