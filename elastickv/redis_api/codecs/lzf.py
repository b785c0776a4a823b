"""LZF, the compression format in DUMP payloads, by Marc Lehmann's liblzf, which Redis uses, too.

000LLLLL  <L+1 bytes>            literal run
LLLooooo  oooooooo               L+2 bytes from o+1 bytes back (L 1 to 6)
111ooooo  LLLLLLLL  oooooooo     L+9 bytes from o+1 bytes back
"""

from __future__ import annotations

import re
from collections.abc import Callable
from typing import Final

import lzf

_MAX_LITERAL: Final = 1 << 5
_MAX_OFFSET: Final = 1 << 13
_MAX_MATCH: Final = (1 << 8) + (1 << 3)
MAX_GROWTH: Final = _MAX_MATCH // 3
"""Decompressed data are at most this many times as long."""
AT_ONCE: Final = 1 << 20
"""Decompressing this many bytes takes a few milliseconds."""
_LITERALS: Final = b"|".join(b"\\x%02x.{%d}" % (control, control + 1) for control in range(_MAX_LITERAL))
_PIECE: Final = re.compile(rb"(?:[\x20-\xdf].|[\xe0-\xff]..|%b){1,%d}" % (_LITERALS, AT_ONCE // _MAX_MATCH), re.DOTALL)
"""Complete runs and references that stand for at most AT_ONCE bytes."""


def compress(data: bytes, limit: int) -> bytes | None:
    """Compress `data` to at most `limit` bytes; None when that is not possible.

    This cannot be interrupted, so callers must limit the size of the input.
    """
    if not data:
        return b""
    # liblzf gives up a few bytes before its buffer is full.
    packed: bytes | None = lzf.compress(data, max(limit, 0) + 8)
    return packed if packed is not None and len(packed) <= limit else None


def decompress(data: bytes, size: int, pause: Callable[[], None] = lambda: None) -> bytes:
    """Decompress `data` to `size` bytes. ValueError when it is damaged or has another size."""
    plain = _at_once(data, size) if size <= AT_ONCE else _in_pieces(data, size, pause)
    if len(plain) != size:
        raise ValueError("shorter than announced")
    return plain


def _at_once(data: bytes, most: int) -> bytes:
    plain: bytes | None = lzf.decompress(data, most) if data else b""
    if plain is None:
        raise ValueError("longer than announced")
    return plain


def _in_pieces(data: bytes, size: int, pause: Callable[[], None]) -> bytes:
    out = bytearray()
    at = 0
    while at < len(data):
        piece = _PIECE.match(data, at)
        if piece is None:
            raise ValueError("ends early")
        at = piece.end()
        # liblzf keeps no state, so the bytes to which a piece may refer precede it as literal runs.
        known = bytes(out[-_MAX_OFFSET:])
        runs = (known[start : start + _MAX_LITERAL] for start in range(0, len(known), _MAX_LITERAL))
        before = b"".join(b"%c%b" % (len(run) - 1, run) for run in runs)
        out += _at_once(before + piece[0], len(known) + min(size - len(out), AT_ONCE))[len(known) :]
        pause()
    return bytes(out)
