"""The list of dictionaries in the mark, and the two copies of each dictionary beside the mark.

    the catalog  Z <saved bytes:8> <dictionaries:1>, and for each: <digest:8> <records:8> <length:1> <family>
    the copies   0 <digest:8> and z <digest:8>: the dictionary, whose XXH3 is the digest

The key of the mark sorts between the two copies. So a page that has both of them has the mark too, without which
nothing can be read anyway.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping
from struct import Struct
from typing import Final, NamedTuple

from elastickv.storage.codec import Corruption
from elastickv.storage.compression.frames import Dictionaries, Dictionary

_TAG: Final = b"Z"
_HEAD: Final = Struct(">cQB")
_ENTRY: Final = Struct(">8sQB")
_COPIES: Final = (b"0", b"z")


class Entry(NamedTuple):
    digest: bytes
    records: int
    """How many records in the file need the dictionary."""
    family: bytes
    """See `key_kinds.family_of`. New records get the last dictionary of their family."""


class Catalog(NamedTuple):
    saved_bytes: int = 0
    """By how much the values in the file are longer than their compressed records; 0 if there are none."""
    entries: tuple[Entry, ...] = ()

    def encoded(self) -> bytes:
        if not (self.saved_bytes or self.entries):
            return b""
        entries = [_ENTRY.pack(digest, records, len(family)) + family for digest, records, family in self.entries]
        return b"".join([_HEAD.pack(_TAG, self.saved_bytes, len(entries)), *entries])


def split_catalog(data: bytes) -> tuple[Catalog, bytes]:
    """Return the catalog at the beginning of these bytes, and the rest. Their checksum must have been tested."""
    if not data.startswith(_TAG):
        return Catalog(), data
    _, saved_bytes, count = _HEAD.unpack_from(data)
    entries, at = [], _HEAD.size
    for _ in range(count):
        digest, records, length = _ENTRY.unpack_from(data, at)
        at += _ENTRY.size + length
        entries.append(Entry(digest, records, data[at - length : at]))
    return Catalog(saved_bytes, tuple(entries)), data[at:]


def keys_of_copies(digest: bytes) -> list[bytes]:
    return [prefix + digest for prefix in _COPIES]


def is_key_of_copy(key: bytes) -> bool:
    return key in keys_of_copies(key[1:9])


def _intact_copies(digest: bytes, get: Callable[[bytes], bytes | None]) -> list[Dictionary]:
    copies = [Dictionary(get(key) or b"") for key in keys_of_copies(digest)]
    return [copy for copy in copies if copy.digest == digest]


def read_dictionaries(
    catalog: Catalog, get: Callable[[bytes], bytes | None], known: Dictionaries | None = None
) -> Dictionaries:
    """Read the dictionaries that are not `known`. Raises Corruption if either copy is damaged."""
    dictionaries = []
    for entry in catalog.entries:
        dictionary = None if known is None else known.by_number.get(entry.digest[:2])
        if dictionary is None or dictionary.digest != entry.digest:
            copies = _intact_copies(entry.digest, get)
            if len(copies) < len(_COPIES):
                raise Corruption("the checksum of a dictionary does not match")
            dictionary = copies[0]
        dictionaries.append(dictionary)
    return Dictionaries(dictionaries)


def rescue_dictionaries(catalog: Catalog, records: Mapping[bytes, bytes]) -> Dictionaries:
    """Return the dictionaries of which at least one copy is intact."""
    return Dictionaries([copy for entry in catalog.entries for copy in _intact_copies(entry.digest, records.get)])
