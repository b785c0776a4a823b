"""The parts of which values consist in the RDB format, for the `Kind` of each type."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import chain
from typing import Any, Final

from elastickv.redis_api.codecs import rdb, ziplist
from elastickv.redis_api.codecs.rdb import BadFormat, Reader
from elastickv.thresholds import THRESHOLDS

Part = bytes | memoryview
Pause = Callable[[], None]
"""A function that long work calls regularly, to let other clients have turns."""
Forms = dict[int, tuple[str, Callable[[Reader], Iterator[Any]] | None]]
"""RDB type -> (its layout for `skip`, the function that reads its elements if it consists of nothing else)."""

WORDS_BETWEEN_PAUSES: Final = 256


def plain(text: bytes) -> bytes:
    """Encode a string without compression."""
    return rdb.length(len(text)) + text


def plain_size(words: Sequence[bytes]) -> int:
    """Return at least the size of these strings without compression."""
    sizes = list(map(len, words))
    return sum(sizes) + len(sizes) * len(rdb.length(max(sizes)))


def counted(count: int, parts: Iterable[bytes]) -> Iterator[bytes]:
    return chain((rdb.length(count),), parts)


def plain_strings(count: int, words: Iterable[bytes]) -> Iterator[bytes]:
    """Encode a count and words without compression, in parts that each count as a step."""
    return counted(count, rdb.plain_strings(words, THRESHOLDS.bytes_per_unit))


def strings(count: int, words: Sequence[bytes], pause: Pause) -> list[Part]:
    return [rdb.length(count), *encoded(words, pause)]


def encoded(words: Sequence[bytes], pause: Pause) -> list[bytes]:
    found: list[bytes] = []
    for start in range(0, len(words), WORDS_BETWEEN_PAUSES):
        found += rdb.strings(words[start : start + WORDS_BETWEEN_PAUSES])
        pause()
    return found


def read_strings(reader: Reader, each: int = 1) -> Iterator[bytes]:
    for _ in range(each * reader.length()):
        yield reader.string()


def read_ziplist(reader: Reader) -> Iterator[bytes]:
    return reader.packed(ziplist.ziplist_items)


def pairs(words: Iterator[bytes]) -> Iterator[tuple[bytes, bytes]]:
    for first in words:
        second = next(words, None)
        if second is None:
            raise BadFormat("a value is missing")
        yield first, second


def skip(layout: str, reader: Reader, times: int = 1) -> None:
    """Skip a value with this layout.

    In the layout, s is a string, l a length, t a score as text, 8 eight bytes, and * the count of what follows.
    """
    parts, _, repeated = layout.partition("*")
    for _ in range(times):
        for part in parts:
            if part == "s":
                reader.skip_string()
            elif part == "l":
                reader.length()
            elif part == "8":
                reader.take(8)
            elif (size := reader.take(1)[0]) < 253:  # 253 to 255 stand for NaN and the infinities
                reader.take(size)
    if repeated:
        skip(repeated, reader, reader.length())
