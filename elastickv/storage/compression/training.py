"""Takes samples of the values that are written, and makes dictionaries from them.

zstd copies whole passages of the samples into a dictionary, which may then outlive these records for years. So all
that is not common throughout the samples, such as a token or the address of a customer, is overwritten with zeros.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from struct import pack
from typing import Final

import zstandard

from elastickv.marks import reached
from elastickv.storage.compression.frames import COMMON_ONLY_ID, LEVEL, Dictionary
from elastickv.thresholds import THRESHOLDS

_SHARING_RECORDS: Final = 16
_SHARING_PERCENT: Final = 2
"""A dictionary keeps only the pieces that this many samples, and this share of them, have in common."""
_PERIODS: Final = 4
"""A piece must also occur in each quarter of the samples, because the records of one person often come in a row."""
_PIECE_BYTES: Final = 8
_SAMPLES_PER_DICTIONARY: Final = 16
"""A dictionary is 1/16 as large as its samples."""
_LEAST_SAMPLES: Final = 8
_LEAST_SHARE: Final = 1024
_LEAST_DICTIONARY_BYTES: Final = 512
_MAX_SAMPLE_BYTES: Final = 4096
_TEST_SHARE: Final = 5
"""Every fifth sample is kept out of the training, and compares the dictionaries."""
_BETTER: Final = 0.93
"""A new dictionary must shrink the samples to this share of what the best old one does."""
_END_OF_TABLES: Final = pack("<III", 1, 4, 8)
"""The tables of a dictionary end with three offsets (RFC 8878, section 5), for which zstd always chooses these."""


class Samples:
    def __init__(self, began_at: int) -> None:
        self.began_at = self.added_at = began_at
        """How many bytes all families had written at the first sample, and at the last."""
        self._by_key: dict[bytes, bytes] = {}
        self.size_bytes = 0

    def is_stuck(self, written_bytes: int) -> bool:
        """Whether the family is no longer written, or so seldom that others should not wait for it."""
        patience_bytes = THRESHOLDS.training_pause_bytes
        is_rare = written_bytes - self.began_at >= max(patience_bytes, _LEAST_SHARE * self.size_bytes)
        return is_rare or written_bytes - self.added_at >= patience_bytes

    def add(self, key: bytes, value: bytes) -> bool:
        """Return whether there are enough samples. A key counts once, however often it is written."""
        sample = value[:_MAX_SAMPLE_BYTES]
        self.size_bytes += len(sample) - len(self._by_key.get(key, b""))
        self._by_key[key] = sample
        return self.size_bytes >= THRESHOLDS.sampled_bytes and len(self._by_key) >= _LEAST_SAMPLES

    def best_dictionary(self, old: Sequence[Dictionary], may_train: bool) -> Dictionary:
        """Return one of the `old` dictionaries, of which earlier ones win a tie, or a clearly better new one."""
        samples = list(self._by_key.values())
        tests = samples[::_TEST_SHARE]
        del samples[::_TEST_SHARE]

        def size_with(dictionary: Dictionary) -> int:
            return sum(map(len, map(dictionary.compressor().compress, tests)))

        least, index = min((size_with(dictionary), index) for index, dictionary in enumerate(old))
        content = _train(samples) if may_train else b""
        if content and size_with(Dictionary(content)) < _BETTER * least:
            new = Dictionary(_without_rare_pieces(content, samples))
            if size_with(new) < _BETTER * least:
                reached("a dictionary is trained")
                return new
        return old[index]


def _train(samples: list[bytes]) -> bytes:
    """Return nothing if the samples are of no use."""
    size = max(THRESHOLDS.sampled_bytes // _SAMPLES_PER_DICTIONARY, _LEAST_DICTIONARY_BYTES)
    try:
        content = zstandard.train_dictionary(
            size,
            [*samples],
            k=min(1000, size // 4),
            d=_PIECE_BYTES,
            f=18,
            split_point=1.0,
            dict_id=COMMON_ONLY_ID,
            level=LEVEL,
            steps=1,
        ).as_bytes()
    except zstandard.ZstdError:
        return b""
    return content if _END_OF_TABLES in content else b""


def _pieces(data: bytes) -> list[memoryview]:
    """Return all pieces as numbers: first those at the offsets 0, 8, 16 and so on, then those at 1, 9, 17."""
    view, size = memoryview(data), _PIECE_BYTES
    return [view[first : len(data) - (len(data) - first) % size].cast("Q") for first in range(size)]


def _common(pieces: set[int], samples: list[bytes]) -> set[int]:
    records: Counter[int] = Counter()
    for period in range(_PERIODS):
        in_period: Counter[int] = Counter()
        for sample in samples[len(samples) * period // _PERIODS : len(samples) * (period + 1) // _PERIODS]:
            in_period.update(set().union(*map(pieces.intersection, _pieces(sample))))
        records.update(in_period)
        pieces = set(in_period)
    least = max(min(_SHARING_RECORDS, len(samples)), len(samples) * _SHARING_PERCENT // 100)
    return {piece for piece in pieces if records[piece] >= least}


def _without_rare_pieces(content: bytes, samples: list[bytes]) -> bytes:
    tables, end, text = content.partition(_END_OF_TABLES)
    common = _common(set().union(*_pieces(text)), samples)
    kept = bytearray(len(text))
    for first, pieces in enumerate(_pieces(text)):
        for at, piece in zip(range(first, len(text), _PIECE_BYTES), pieces, strict=False):
            if piece in common:
                kept[at : at + _PIECE_BYTES] = text[at : at + _PIECE_BYTES]
    return tables + end + kept
