"""Lower case and case folding for texts that are usually, but not always, UTF-8."""

from __future__ import annotations

import re
from typing import Final

_FOLDED: Final = {
    variant.encode(): letter.encode()
    for variant, letter in (
        ("i\u0307", "i"),  # the lower case of the capital I with a dot
        *zip("\xb5\u017f\u1e9b", "\u03bcs\u1e61", strict=True),  # the micro sign, and the long s
        # the final sigma, and Greek symbols
        *zip("\u03c2\u03d0\u03d1\u03d5\u03d6", "\u03c3\u03b2\u03b8\u03c6\u03c0", strict=True),
        *zip("\u03f0\u03f1\u03f5\u0345\u1fbe", "\u03ba\u03c1\u03b5\u03b9\u03b9", strict=True),
        # old Cyrillic forms
        *zip(map(chr, range(0x1C80, 0x1C89)), "\u0432\u0434\u043e\u0441\u0442\u0442\u044a\u0463\ua64b", strict=True),
    )
}
"""Small letters that share their capital with another small letter. Segments store the result, so never edit this."""
_find_folded_letter: Final = re.compile(b"|".join(dict.fromkeys(_FOLDED.values()))).search
_CONTINUATION_BYTES: Final = frozenset(bytes([byte]) for byte in range(0x80, 0xC0))
_SIGMA: Final = "\N{GREEK SMALL LETTER SIGMA}".encode()


def lowered(text: bytes) -> bytes:
    if text.isascii():
        return text.lower()
    return text.decode(errors="surrogateescape").lower().encode(errors="surrogateescape")


def folded(lower_case: bytes) -> bytes:
    """Give each letter of a `lowered` text one form. `lowered` chooses between two sigmas by their neighbours."""
    if not lower_case.isascii():
        for variant, letter in _FOLDED.items():
            lower_case = lower_case.replace(variant, letter)
    return lower_case


def may_be_folded(term: bytes) -> bool:
    """Whether `folded` gives this term also for another text. Then the term may be a spelling that nobody has used."""
    return _find_folded_letter(term) is not None


def with_final_sigmas(term: bytes) -> bytes:
    """Return the most likely spelling of a `folded` term."""
    return lowered(term.replace(_SIGMA, "\N{GREEK CAPITAL LETTER SIGMA}".encode()))


def spelled_like(stem: bytes, word: bytes) -> bytes:
    """Give the stem of `folded(word)` the letters of the word, as far as both begin alike."""
    if stem == folded(word):
        return word
    for end in range(len(word), 0, -1):
        if stem.startswith(beginning := folded(word[:end])) and word[end : end + 1] not in _CONTINUATION_BYTES:
            return word[:end] + stem[len(beginning) :]
    return stem
