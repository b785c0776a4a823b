"""Splits Chinese text with jieba's dictionary. Segments store the words, so another dictionary needs a migration."""

from __future__ import annotations

import re
from collections.abc import Iterator
from typing import Final

import rjieba

_HAN: Final = "\u3400-\u4dbf\u4e00-\u9fff\uf900-\ufaff\U00020000-\U0003134f"
_PUNCTUATION: Final = (
    "\xb7\u2010-\u2027\u3000-\u3004\u3008-\u3020\ufe10-\ufe6f\uff01-\uff0f\uff1a-\uff20\uff3b-\uff40\uff5b-\uff65"
)
_RUN: Final = re.compile(f"([{_HAN}]{{1,256}})|[^{_HAN}{_PUNCTUATION}]+")
"""A run of Han characters is limited, because jieba cannot pause."""
LONGEST_WORD: Final = 16
"""The number of characters in the longest word of the dictionary."""
_LAST_CHARACTERS: Final = re.compile(f"[{_HAN}]{{1,{LONGEST_WORD}}}\\Z")


def split_chinese(text: bytes) -> Iterator[list[bytes]]:
    """Yield the words of each run of characters. `text` is what the tokenizer takes for one word."""
    for run in _RUN.finditer(text.decode(errors="surrogateescape")):
        # jieba's model for unknown words is off, because it would split a name differently in a query and a sentence.
        words = rjieba.cut(run[0], False) if run[1] else [run[0]]
        yield [word.encode(errors="surrogateescape") for word in words]


def unfinished_words(text: bytes) -> list[bytes]:
    """Return the ends of a text that may be the beginning of a longer word, the longest first."""
    ending = _LAST_CHARACTERS.search(text[-4 * LONGEST_WORD :].decode(errors="surrogateescape"))
    return [] if ending is None else [ending[0][start:].encode() for start in range(len(ending[0]))]
