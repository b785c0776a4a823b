"""Redis' glob patterns (KEYS, SCAN MATCH, CONFIG GET, PSUBSCRIBE), with the same results as its stringmatchlen.

    *  any bytes    ?  one byte    [ab]  [a-z]  [^a]  one byte out of a set    \\x  the byte x itself

A test compares the special cases with a transcription of Redis' C code: a set without a closing bracket ends with the
pattern, `[a-]` is a range up to `]`, a range may be reversed, and the empty string matches only the empty pattern. `*`
does not match it, therefore; KEYS and SCAN handle a single `*` themselves.

Simple patterns become string methods, all others regular expressions. Each part between two stars matches a fixed
number of bytes, so its first match is always the right one, and each star can be atomic. The time is therefore limited
by the length of the pattern times that of the string, whatever a client sends.
"""

from __future__ import annotations

import re
from collections.abc import Callable
from functools import lru_cache
from typing import Final

from elastickv.thresholds import THRESHOLDS

Matcher = Callable[[bytes], object]
"""Returns a true value if a string matches."""

_ESCAPE: Final = re.compile(rb"\\(.)", re.DOTALL)
_NOT_LITERAL: Final = re.compile(rb"[*?]+|\\.|\[\^?(?:\\.|[^\]]-.|[^\]])*\]?", re.DOTALL)
_ANY_BYTE: Final = rb"[\x00-\xff]"
_NO_BYTE: Final = rb"(?!)"


def matcher(pattern: bytes, *, nocase: bool = False) -> Matcher:
    """Translate a pattern to a function that checks strings."""
    if len(pattern) > THRESHOLDS.cached_pattern_bytes:
        return _translate(pattern, nocase)
    return _cached(pattern, nocase)


def literal(pattern: bytes) -> bytes | None:
    """The only string that matches `pattern`; None when the pattern has wildcards."""
    unescaped = _ESCAPE.sub(b"", pattern)
    if any(special in unescaped for special in (b"*", b"?", b"[")):
        return None
    return _ESCAPE.sub(rb"\1", pattern)


def literal_parts(pattern: bytes) -> list[bytes]:
    """Parts of `pattern` that every matching string contains."""
    return list(filter(None, _NOT_LITERAL.split(pattern)))


@lru_cache(maxsize=256)
def _cached(pattern: bytes, nocase: bool) -> Matcher:
    return _translate(pattern, nocase)


def _translate(pattern: bytes, nocase: bool) -> Matcher:
    if not nocase and pattern:
        body = pattern.strip(b"*")
        if not any(special in body for special in (b"*", b"?", b"[", b"\\")):
            return _simple(pattern, body)
    flags = re.DOTALL | (re.IGNORECASE if nocase else 0)
    match = re.compile(_regex(pattern, nocase), flags).fullmatch
    if not pattern:
        return lambda string: not string
    return lambda string: match(string) if string else None


def _simple(pattern: bytes, body: bytes) -> Matcher:
    """A pattern without wildcards, except stars at its ends."""
    open_start = pattern.startswith(b"*")
    open_end = pattern.endswith(b"*")
    if not body:
        return lambda string: string
    if open_start and open_end:
        return lambda string: body in string
    if open_start:
        return lambda string: string.endswith(body)
    if open_end:
        return lambda string: string.startswith(body)
    return lambda string: string == body


def _regex(pattern: bytes, nocase: bool) -> bytes:
    pieces: list[list[bytes]] = [[]]
    """The parts between stars. Each part has one item for each byte that it matches."""
    at = 0
    while at < len(pattern):
        char = pattern[at : at + 1]
        if char == b"*":
            pieces.append([])
        elif char == b"?":
            pieces[-1].append(_ANY_BYTE)
        elif char == b"[":
            item, at = _set(pattern, at + 1, nocase)
            pieces[-1].append(item)
        else:
            if char == b"\\" and at + 1 < len(pattern):
                at += 1
                char = pattern[at : at + 1]
            pieces[-1].append(re.escape(char))
        at += 1
    first, *rest = (b"".join(piece) for piece in pieces)
    if not rest:
        return first
    middle = b"".join(b"(?>.*?%b)" % piece for piece in rest[:-1] if piece)
    return first + middle + b".*" + rest[-1]


def _set(pattern: bytes, at: int, nocase: bool) -> tuple[bytes, int]:
    """Translate the set whose opening bracket is before `at`. Also returns the position of its last byte."""
    negated = pattern[at : at + 1] == b"^"
    if negated:
        at += 1
    members: set[int] = set()
    while at < len(pattern) and pattern[at] != ord("]"):
        left = len(pattern) - at
        if pattern[at] == ord("\\") and left >= 2:
            at += 1
            members.add(pattern[at])
        elif left >= 3 and pattern[at + 1] == ord("-"):
            low, high = sorted((pattern[at], pattern[at + 2]))
            if nocase:
                # Redis converts both ends to lower case after it has sorted them.
                low, high = _lower(low), _lower(high)
                members.update(byte for byte in range(256) if low <= _lower(byte) <= high)
            else:
                members.update(range(low, high + 1))
            at += 2
        elif nocase:
            members.update(byte for byte in range(256) if _lower(byte) == _lower(pattern[at]))
        else:
            members.add(pattern[at])
        at += 1
    if negated:
        members = set(range(256)) - members
    if not members:
        return _NO_BYTE, at
    listed = b"".join(b"\\x%02x" % byte for byte in sorted(members))
    # `members` has both cases already, so IGNORECASE must not apply to the set.
    return (b"(?-i:[%b])" if nocase else b"[%b]") % listed, at


def _lower(byte: int) -> int:
    return byte + 32 if 65 <= byte <= 90 else byte
