"""The line of a user in the stored record. It is that of an ACL file, with each rule in quotes:

    user app on sanitize-payload "~app:*" "resetchannels" "-@all" "+get"

A word with other than printable characters is written as \\xNN for each byte, and so is a selector, because it
contains quotes. Clients wait while a node reads a changed line, so nothing here loops over bytes in Python.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from typing import Final

from elastickv.redis_api.acl.rules import Selector, User

_PLAIN_BYTES: Final = bytes(byte for byte in range(32, 127) if byte not in b'"\\')


def format_user(user: User, paced: Callable[[Iterable[Selector]], Iterator[Selector]] = iter) -> bytes:
    """Return the user's line for the stored record. A job passes `View.counted`."""
    passwords = [b"#" + digest for digest in user.passwords]
    selectors = [_quoted(b"(%b)" % _quoted_words(selector)) for selector in paced(user.selectors[1:])]
    return b" ".join([b"user", user.name, *user.flags(), *passwords, _quoted_words(user.root), *selectors])


def _quoted_words(selector: Selector) -> bytes:
    words = selector.describe()
    if not words.translate(None, _PLAIN_BYTES):
        return b'"%b"' % words.replace(b" ", b'" "')
    return b" ".join(map(_quoted, words.split(b" ")))


def _quoted(word: bytes) -> bytes:
    if not word.translate(None, _PLAIN_BYTES):
        return b'"%b"' % word
    return b'"\\x%b"' % word.hex(" ").replace(" ", "\\x").encode()


def words_of(rules: bytes) -> Iterator[bytes]:
    """Return the words of a line after the name of the user."""
    for word in rules.split(b" "):
        yield _unescaped(word) if word.startswith(b'"\\x') else word.strip(b'"')


def _unescaped(quoted: bytes) -> bytes:
    word = bytes.fromhex(quoted[1:-1].replace(b"\\x", b"").decode())
    is_plain_selector = word.startswith(b'("') and b"\\" not in word and b"'" not in word
    return word.replace(b'"', b"") if is_plain_selector else word  # without quotes, it is split faster
