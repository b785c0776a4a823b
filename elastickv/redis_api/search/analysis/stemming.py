"""The stems of words. Segments store them, so a release of PyStemmer that changes one needs a migration."""

from __future__ import annotations

from functools import cache
from typing import Any, Final

import Stemmer

from elastickv.redis_api.search.schema.definition import CHINESE

_LONGEST_WORD: Final = 256


@cache
def _stemmer(language: bytes) -> Any:
    name = "english" if language == CHINESE else language.decode()  # for the Latin words in a Chinese text
    return Stemmer.Stemmer(name, 0)  # its cache would cost more than it saves


def stems_of(language: bytes, words: list[bytes]) -> list[bytes]:
    if b"".join(words).isascii() and max(map(len, words), default=0) <= _LONGEST_WORD:
        return list(_stemmer(language).stemWords(words))
    stem = _stemmer(language).stemWord
    return [stem(word) if len(word) <= _LONGEST_WORD and _is_text(word) else word for word in words]


def common_prefix(language: bytes, stem: bytes) -> bytes:
    """Return how all words with this stem begin, unless they have an apostrophe; b"" if that is not known.

    The English stemmer removes endings, and adds only four letters: hoping becomes hope, happy happi, skies sky, and
    possibility possibl."""
    return stem.rstrip(b"eiyl") if language == b"english" else b""


def _is_text(word: bytes) -> bool:
    """The stemmers expect valid UTF-8."""
    return word.isascii() or word.decode(errors="ignore").encode() == word
