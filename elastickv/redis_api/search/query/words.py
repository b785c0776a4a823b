"""Splits texts into words, and normalises tags. Documents and queries pass the same functions.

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
_SEPARATOR: Final = b"[%b]" % re.escape(_SEPARATORS)
WORD: Final = rb"(?>(?:[^%b\\]++|\\[^\0])+)" % re.escape(_SEPARATORS)
"""The pattern of a word with its escapes. Python before 3.11.5 has faults with `(?:…)++`, unlike `(?>(?:…)+)`."""

_TO_SPACES: Final = bytes.maketrans(_SEPARATORS, b" " * len(_SEPARATORS))
_find_words: Final = re.compile(WORD).findall
_find_boundary: Final = re.compile(rb"(?<!\\)" + _SEPARATOR).search
_ZERO_IN_TAGS: Final = b"\xc0\x80"
"""UTF-8 never has these bytes."""


def unescaped(word: bytes) -> bytes:
    """The word must match WORD, so it has no zero byte."""
    return word.replace(b"\\\\", b"\0").replace(b"\\", b"").replace(b"\0", b"\\")


def words_of(text: bytes) -> list[bytes]:
    text = lowered(text)
    if b"\\" in text:
        return list(map(unescaped, _find_words(text)))
    return text.translate(_TO_SPACES).split()


def pieces_of(text: bytes) -> Iterator[bytes]:
    """Cut a long text between words."""
    start = 0
    while boundary := _find_boundary(text, start + THRESHOLDS.text_piece_bytes):
        yield text[start : boundary.start()]
        start = boundary.end()
    yield text[start:]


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
