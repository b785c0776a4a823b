"""The record of an entry, whose format is described in `streams`."""

from __future__ import annotations

from collections.abc import Sequence
from struct import Struct
from typing import Final

ENTRY: Final = b"e"
"""The byte before the ID in the key of an entry's record."""
_ENTRY_HEADS: Final = [Struct(f">{2 + count}I").pack for count in range(64)]
"""For each number of words, the function that packs the header of such an entry."""
_LENGTHS: Final = tuple(Struct(f">{count}I") for count in range(64))


def packed_entry(node: int, words: Sequence[bytes]) -> bytes:
    count = len(words)
    head = [node, count]
    for word in words:
        head.append(len(word))
    pack = _ENTRY_HEADS[count] if count < len(_ENTRY_HEADS) else Struct(f">{2 + count}I").pack
    return pack(*head) + b"".join(words)


def words_of(stored: bytes) -> list[bytes]:
    count = int.from_bytes(stored[4:8])
    lengths = (_LENGTHS[count] if count < len(_LENGTHS) else Struct(f">{count}I")).unpack_from(stored, 8)
    at = 8 + 4 * count
    words = []
    for length in lengths:
        words.append(stored[at : at + length])
        at += length
    return words


def size_of_words(stored: bytes) -> int:
    # Compiled, this is several times as fast as `int.from_bytes`.
    count = ((stored[4] * 256 + stored[5]) * 256 + stored[6]) * 256 + stored[7]
    return len(stored) - 8 - 4 * count
