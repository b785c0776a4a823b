"""Lower case and case folding for texts that are usually, but not always, UTF-8."""

from __future__ import annotations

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
