"""The Double Metaphone codes of words. Segments store the codes, so a change of a code needs a migration."""

from __future__ import annotations

from typing import Final

from whoosh.lang.dmetaphone import double_metaphone

_MIN_LETTERS: Final = 3
_ENCODED_BYTES: Final = 64
_CODE_LENGTH: Final = 4


def phonetic_codes(words: list[bytes]) -> list[bytes]:
    """Return the primary code of each word, such as `JN` for `john`. A number or a very short word has the code b""."""
    return [_code_of(word[:_ENCODED_BYTES].decode(errors="ignore")) for word in words]


def _code_of(word: str) -> bytes:
    if len(word) < _MIN_LETTERS:
        return b""
    code: str = double_metaphone(word)[0]
    if word.startswith("x"):  # the library lacks the rule that Xavier begins with the sound S
        code = code.removeprefix("K")
    return code[:_CODE_LENGTH].encode()
