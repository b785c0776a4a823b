"""Decides for each written record whether it is compressed, and with which dictionary.

The catalog is exact: each record that is overwritten or deleted is read first, and a dictionary leaves the file with
the last record that needs it. A damaged record is not subtracted, so a dictionary may stay too long, but never goes
too early.
"""

from __future__ import annotations

from typing import Final

import zstandard

from elastickv.marks import reached
from elastickv.storage.checksums import is_compressed, with_checksum, with_compressed_checksum
from elastickv.storage.compression import frames
from elastickv.storage.compression.catalog import Catalog, Entry, keys_of_copies
from elastickv.storage.compression.frames import NO_DICTIONARY, Dictionaries, Dictionary
from elastickv.storage.compression.training import Samples
from elastickv.storage.key_kinds import family_of
from elastickv.thresholds import THRESHOLDS

_MAX_VALUE_BYTES: Final = 1 << 20
"""A larger value is not compressed, because reading it would hold up the event loop for several milliseconds."""
_SIZE_CLASSES: Final = 22
_LEAST_GAIN: Final = 10
"""Compression must save a tenth."""
_FAILURES_PER_SKIP: Final = 32
_MAX_SKIPS: Final = 64
_COMPARED_DICTIONARIES: Final = 8
_MAX_FAMILIES: Final = 16_384
"""Each table is a family. One that is forgotten is sampled and trained again without its pause."""
_AT_ONCE: Final = 8
"""So many families have samples at the same time, and so many dictionaries have a compressor."""


class _Family:
    def __init__(self) -> None:
        self.pause_bytes = THRESHOLDS.sampled_bytes
        """This grows with each training."""
        self.bytes_until_samples = 0
        self.failures = [0] * _SIZE_CLASSES
        """How many values in a row have not shrunk. The more they are, the more values are not even tried. Each power
        of two has its own count, so that small random values do not hide large texts."""
        self.skips = [0] * _SIZE_CLASSES


class Learning:
    """What an engine knows about the values that it writes. A failed commit need not undo any of it."""

    def __init__(self) -> None:
        self._families: dict[bytes, _Family] = {}
        self._samples: dict[bytes, Samples] = {}
        self._compressors: dict[bytes, zstandard.ZstdCompressor] = {}
        self._written_bytes = 0

    def family(self, name: bytes) -> _Family:
        family = self._families.get(name)
        if family is None:
            if len(self._families) >= _MAX_FAMILIES:
                del self._families[next(iter(self._families))]
            family = self._families[name] = _Family()
        return family

    def sample(self, name: bytes, family: _Family, key: bytes, value: bytes) -> Samples | None:
        """Return the samples of the family when they are complete."""
        self._written_bytes += len(value)
        family.bytes_until_samples -= len(value)
        if family.bytes_until_samples > 0:
            return None
        samples = self._samples.get(name)
        if samples is None:
            if len(self._samples) >= _AT_ONCE:
                oldest = next(iter(self._samples))
                if not self._samples[oldest].is_stuck(self._written_bytes):
                    return None
                del self._samples[oldest]
            samples = self._samples[name] = Samples(self._written_bytes)
        samples.added_at = self._written_bytes
        if not samples.add(key, value):
            return None
        family.bytes_until_samples = family.pause_bytes = min(4 * family.pause_bytes, THRESHOLDS.training_pause_bytes)
        return self._samples.pop(name)

    def compress(self, dictionary: Dictionary, value: bytes) -> bytes:
        compressor = self._compressors.get(dictionary.digest)
        if compressor is None:
            if len(self._compressors) >= _AT_ONCE:
                self._compressors.clear()
            compressor = self._compressors[dictionary.digest] = dictionary.compressor()
        return compressor.compress(value)


class Packing:
    """The work of one write transaction."""

    def __init__(self, catalog: Catalog, dictionaries: Dictionaries) -> None:
        self.learning: Learning | None = None
        """Without it, no record is compressed."""
        self.saved_bytes = catalog.saved_bytes
        """While this is 0, no record needs `release`."""
        self.largest_bytes = 0
        """The size of the largest record that was written."""
        self._before = catalog
        self._dictionaries = {entry.digest[:2]: dictionaries.by_number[entry.digest[:2]] for entry in catalog.entries}
        self._records = {entry.digest[:2]: entry.records for entry in catalog.entries}
        self._families = {entry.digest[:2]: entry.family for entry in catalog.entries}
        """In the order of the catalog."""
        self._current = {
            entry.family: self._dictionaries[entry.digest[:2]]
            for entry in catalog.entries
            if not self._dictionaries[entry.digest[:2]].is_retired
        }

    def stored(self, key: bytes, value: bytes) -> bytes:
        """Return the record for this value, with its checksum."""
        learning, packed = self.learning, b""
        if learning is not None and THRESHOLDS.least_compressed_bytes <= len(value) <= _MAX_VALUE_BYTES:
            packed = self._packed(learning, key, value)
        record = with_compressed_checksum(key, packed) if packed else with_checksum(key, value)
        if len(record) > self.largest_bytes:
            self.largest_bytes = len(record)
        return record

    def _packed(self, learning: Learning, key: bytes, value: bytes) -> bytes:
        """Return nothing if the value stays as it is."""
        name = family_of(key)
        family = learning.family(name)
        samples = learning.sample(name, family, key, value) if name else None
        if samples is not None and self._changes_dictionary(name, samples):
            family.failures, family.skips = [0] * _SIZE_CLASSES, [0] * _SIZE_CLASSES
        size_class = len(value).bit_length()
        if family.skips[size_class]:
            family.skips[size_class] -= 1
            return b""
        dictionary = self._current.get(name, NO_DICTIONARY)
        packed = frames.join(learning.compress(dictionary, value), dictionary, len(value))
        saved_bytes = len(value) - len(packed)
        if saved_bytes * _LEAST_GAIN < len(value):
            family.failures[size_class] += 1
            family.skips[size_class] = min(family.failures[size_class] // _FAILURES_PER_SKIP, _MAX_SKIPS)
            return b""
        reached("a record is compressed")
        family.failures[size_class] = 0
        self.saved_bytes += saved_bytes
        if dictionary is not NO_DICTIONARY:
            self._records[dictionary.number] += 1
        return packed

    def _changes_dictionary(self, name: bytes, samples: Samples) -> bool:
        of_family = [self._dictionaries[number] for number, of in self._families.items() if of == name]
        newest_first = [dictionary for dictionary in reversed(of_family) if not dictionary.is_retired]
        may_train = len(self._families) < THRESHOLDS.dictionaries
        best = samples.best_dictionary(newest_first[:_COMPARED_DICTIONARIES] or [NO_DICTIONARY], may_train)
        number = best.number
        is_taken = number in self._dictionaries and best not in newest_first
        if number == NO_DICTIONARY.number or is_taken or best is self._current.get(name):
            return False
        self._dictionaries[number] = self._current[name] = best
        self._records.setdefault(number, 0)
        self._families.pop(number, None)
        self._families[number] = name
        return True

    def release(self, key: bytes, record: bytes) -> None:
        """This record is about to be overwritten or deleted."""
        if is_compressed(key, record):
            packed = record[:-4]
            self.saved_bytes = max(self.saved_bytes - frames.length_of(packed) + len(packed), 0)
            if (number := frames.number_of(packed)) in self._records:
                self._records[number] -= 1

    def finish(self) -> tuple[Catalog, dict[bytes, bytes | None]]:
        """Return the new catalog, and the changes of the copies of dictionaries."""
        entries = [
            Entry(self._dictionaries[number].digest, self._records[number], family)
            for number, family in self._families.items()
            if self._records[number] > 0
        ]
        before, after = {entry.digest for entry in self._before.entries}, {entry.digest for entry in entries}
        copies: dict[bytes, bytes | None] = {}
        for digest in sorted(before ^ after):
            if digest in before:
                reached("a dictionary leaves the file with its last record")
            for key in keys_of_copies(digest):
                copies[key] = None if digest in before else self._dictionaries[digest[:2]].content
        return Catalog(self.saved_bytes, tuple(entries)), copies
