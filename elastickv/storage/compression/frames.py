"""A compressed record, from format version 7 on.

    <frame of zstd, without its magic number> <dictionary:2> <length of the value:3> <checksum:4>

The checksum tells such a record from a plain one (`checksums`). The dictionary's number is 0 if there is none.
"""

from __future__ import annotations

from collections.abc import Iterable
from typing import Final

import zstandard
from xxhash import xxh3_64_digest

from elastickv.storage.codec import CannotDecompress, Corruption

TRAILER_BYTES: Final = 5
LEVEL: Final = 3
COMMON_ONLY_ID: Final = 0x454B_0001
"""The ID in the header of a dictionary (RFC 8878, section 5) that has only what `training` takes for common."""
_TYPICAL_BYTES: Final = 16 << 10
"""zstd chooses the size of its tables for values of this size."""


class Dictionary:
    """May be used on any thread. Without `content`, it stands for no dictionary."""

    def __init__(self, content: bytes) -> None:
        self.content = content
        self.digest: bytes = xxh3_64_digest(content) if content else bytes(8)
        self.number = self.digest[:2]
        self.is_retired = int.from_bytes(content[4:8], "little") != COMMON_ONLY_ID
        """Other dictionaries may have the data of single persons. They get no further records, so that they leave."""
        self._idle: list[zstandard.ZstdDecompressor] = []
        """A decompressor gives up the interpreter lock, and must not be used by two threads at once."""

    def _for_zstd(self) -> zstandard.ZstdCompressionDict | None:
        return zstandard.ZstdCompressionDict(self.content) if self.content else None

    def compressor(self) -> zstandard.ZstdCompressor:
        """Return a new compressor, for one thread."""
        parameters = zstandard.ZstdCompressionParameters.from_level(
            LEVEL,
            source_size=_TYPICAL_BYTES,
            dict_size=len(self.content),
            format=zstandard.FORMAT_ZSTD1_MAGICLESS,
            write_dict_id=0,
        )
        if (dictionary := self._for_zstd()) is not None:
            dictionary.precompute_compress(compression_params=parameters)
        return zstandard.ZstdCompressor(dict_data=dictionary, compression_params=parameters)

    def decompress(self, packed: bytes) -> bytes:
        try:
            decompressor = self._idle.pop()
        except IndexError:
            decompressor = zstandard.ZstdDecompressor(self._for_zstd(), format=zstandard.FORMAT_ZSTD1_MAGICLESS)
        value = decompressor.decompress(packed, length_of(packed), read_across_frames=False, allow_extra_data=True)
        self._idle.append(decompressor)
        return value


NO_DICTIONARY: Final = Dictionary(b"")


def join(frame: bytes, dictionary: Dictionary, length: int) -> bytes:
    """Return a record without its checksum, as the other functions take it."""
    return frame + dictionary.number + length.to_bytes(3)


def number_of(packed: bytes) -> bytes:
    return packed[-TRAILER_BYTES:-3]


def length_of(packed: bytes) -> int:
    return packed[-3] << 16 | packed[-2] << 8 | packed[-1]


class Dictionaries:
    """The dictionaries that the records of one transaction need."""

    def __init__(self, dictionaries: Iterable[Dictionary] = ()) -> None:
        self.by_number = {dictionary.number: dictionary for dictionary in (NO_DICTIONARY, *dictionaries)}

    def contents(self) -> tuple[bytes, ...]:
        return tuple([dictionary.content for dictionary in self.by_number.values() if dictionary.content])

    def unpack(self, packed: bytes) -> bytes:
        """Return the value of a compressed record whose checksum matches. Raises Corruption and CannotDecompress."""
        dictionary = self.by_number.get(number_of(packed))
        if dictionary is None:
            raise Corruption("the dictionary of a record is missing")
        try:
            return dictionary.decompress(packed)
        except zstandard.ZstdError as error:
            if "allocat" in str(error).lower() or "could not create" in str(error):
                raise MemoryError(str(error)) from error  # zstd has no class for this
            raise CannotDecompress(f"zstandard {zstandard.__version__}", str(error)) from error


NO_DICTIONARIES: Final = Dictionaries()
