"""Splits texts into words, and normalises tags.

`Hello, wide\\-open World` has the words `hello`, `wide-open` and `world`. No word or tag has a zero byte.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from itertools import chain
from typing import Final

from elastickv.redis_api.search.schema.definition import CHINESE, Field
from elastickv.redis_api.search.schema.letters import lowered
from elastickv.thresholds import THRESHOLDS

_SEPARATORS: Final = bytes(range(33)) + b"\x7f!\"#$%&'()*+,-./:;<=>?@[]^`{|}~"
WORD: Final = rb"(?>(?:[^%b\\]++|\\[^\0])+)" % re.escape(_SEPARATORS)
"""The pattern of a word with its escapes. Python before 3.11.5 has faults with `(?:…)++`, unlike `(?>(?:…)+)`."""

_TO_SPACES: Final = bytes.maketrans(_SEPARATORS, b" " * len(_SEPARATORS))
_NEEDS_ESCAPE: Final = re.compile(rb"[%b\\]" % re.escape(_SEPARATORS))
_find_words: Final = re.compile(WORD).findall
_match_words: Final = re.compile(WORD).finditer
_CHINESE_COST: Final = 16
"""Splitting a byte of Chinese takes as long as splitting so many other bytes."""
_ZERO_IN_TAGS: Final = b"\xc0\x80"
"""UTF-8 never has these bytes."""


def unescaped(word: bytes) -> bytes:
    """Remove the escapes from a word. The word must match WORD, so it has no zero byte."""
    return word.replace(b"\\\\", b"\0").replace(b"\\", b"").replace(b"\0", b"\\")


def escaped(word: bytes) -> bytes:
    """Return the text that has this word as its only word."""
    return _NEEDS_ESCAPE.sub(rb"\\\g<0>", word)


def words_of(text: bytes) -> list[bytes]:
    return _split(lowered(text))


def spaced(text: bytes) -> bytes:
    """Replace each separator by a space. The text must have no escapes."""
    return text.translate(_TO_SPACES)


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


def words_in_language(text: bytes, language: bytes) -> Iterator[tuple[int, list[bytes]]]:
    """Like `words_in_pieces`, but also splits Chinese. The sizes only measure work."""
    return _chinese_words(text) if language == CHINESE and not text.isascii() else words_in_pieces(text)


def _chinese_words(text: bytes) -> Iterator[tuple[int, list[bytes]]]:
    for size, words in words_in_pieces(text):
        yield size, []
        for word in words:
            for pieces in split_word(word, CHINESE):
                yield _CHINESE_COST * sum(map(len, pieces)), pieces


def split_word(word: bytes, language: bytes) -> Iterator[list[bytes]]:
    """Yield the word itself, or in Chinese the words of which it consists, a few at a time."""
    if language != CHINESE or word.isascii():
        return iter([[word]])
    from elastickv.redis_api.search.analysis.chinese import split_chinese

    return split_chinese(word)


def word_spans(text: bytes, language: bytes) -> Iterator[tuple[int, int]]:
    """Yield where each word begins and ends in the original text."""
    for found in _match_words(text):
        end = found.start()
        for word in chain.from_iterable(split_word(found[0], language)):
            start = text.index(word, end)
            yield start, (end := start + len(word))


def _lowered_pieces(text: bytes) -> Iterator[bytes]:
    """Yield the text in lower case, in pieces that never end within an escape."""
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
    """Normalize a tag, or a part of a tag, to the form that the index stores."""
    text = text.replace(b"\0", _ZERO_IN_TAGS)
    return text if b"CASESENSITIVE" in field.flags else lowered(text)


def shown_tag(tag: bytes) -> bytes:
    """Return a tag of the index for a reply."""
    return tag.replace(_ZERO_IN_TAGS, b"\0")


def tags_of(field: Field, text: bytes) -> Iterator[list[bytes]]:
    """Yield the tags, also empty ones, for each piece of the text."""
    if not field.separator:
        yield [as_tag(field, text.strip())]
        return
    start = 0
    while start <= len(text):
        end = text.find(field.separator, start + THRESHOLDS.text_piece_bytes)
        end = len(text) if end < 0 else end
        yield [as_tag(field, tag.strip()) for tag in text[start:end].split(field.separator)]
        start = end + 1
