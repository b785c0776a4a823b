"""Splits texts into words, and normalises tags.

`Hello, wide\\-open World` has the words `hello`, `wide-open` and `world`. No word or tag has a zero byte.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

from elastickv.redis_api.search.schema.definition import Field
from elastickv.redis_api.search.schema.letters import lowered
from elastickv.thresholds import THRESHOLDS

_SEPARATORS: Final = bytes(range(33)) + b"\x7f!\"#$%&'()*+,-./:;<=>?@[]^`{|}~"
WORD: Final = rb"(?>(?:[^%b\\]++|\\[^\0])+)" % re.escape(_SEPARATORS)
"""The pattern of a word with its escapes. Python before 3.11.5 has faults with `(?:…)++`, unlike `(?>(?:…)+)`."""

_TO_SPACES: Final = bytes.maketrans(_SEPARATORS, b" " * len(_SEPARATORS))
_find_words: Final = re.compile(WORD).findall
_ZERO_IN_TAGS: Final = b"\xc0\x80"
"""UTF-8 never has these bytes."""


def unescaped(word: bytes) -> bytes:
    """The word must match WORD, so it has no zero byte."""
    return word.replace(b"\\\\", b"\0").replace(b"\\", b"").replace(b"\0", b"\\")


def words_of(text: bytes) -> list[bytes]:
    return _split(lowered(text))


def _split(text: bytes) -> list[bytes]:
    if b"\\" in text:
        return list(map(unescaped, _find_words(text)))
    return text.translate(_TO_SPACES).split()


def words_in_pieces(text: bytes) -> Iterator[tuple[int, list[bytes]]]:
    """Like `words_of`, for a text that may be long. Yields the size of each piece, and the words that end in it."""
    if len(text) <= THRESHOLDS.text_piece_bytes:
        yield len(text), words_of(text)
        return
    begun: list[bytes] = []
    for piece in _lowered_pieces(text):
        # A letter at each end joins the words that the cuts have divided, so these are the first and the last word.
        words = _split(b"x%bx" % piece)
        words[0] = words[0][1:]
        unfinished = words.pop()[:-1]
        if words:
            words[0], begun = b"".join([*begun, words[0]]), []
        begun.append(unfinished)
        yield len(piece), list(filter(None, words))
    if last := b"".join(begun):
        yield 0, [last]


def _lowered_pieces(text: bytes) -> Iterator[bytes]:
    """No piece ends within an escape."""
    size, start = THRESHOLDS.text_piece_bytes, 0
    while start < len(text):
        end = text.find(b" ", start + size) + 1 or len(text)  # the lower case of a sigma depends on its neighbours
        part, at = lowered(text[start:end]), 0
        while at < len(part):
            piece = part[at : at + size]
            if (len(piece) - len(piece.rstrip(b"\\"))) % 2:
                piece = part[at : at + size + 1]
            yield piece
            at += len(piece)
        start = end


def as_tag(field: Field, text: bytes) -> bytes:
    """A tag, or a part of one, as the index has it."""
    text = text.replace(b"\0", _ZERO_IN_TAGS)
    return text if b"CASESENSITIVE" in field.flags else lowered(text)


def tags_of(field: Field, text: bytes) -> Iterator[list[bytes]]:
    """Yield the tags, also empty ones, for each piece of the text."""
    if not field.separator:
        yield [as_tag(field, text.strip())]
        return
    start = 0
    while start <= len(text):
        end = text.find(field.separator, start + THRESHOLDS.text_piece_bytes)
        end = len(text) if end < 0 else end
        yield [as_tag(field, one.strip()) for one in text[start:end].split(field.separator)]
        start = end + 1
