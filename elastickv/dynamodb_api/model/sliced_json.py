"""Parses and encodes large JSON in pieces, between which a long request is suspended (see `pacing`).

For parsing, the text is cut before commas. Each piece becomes a document of its own: it gets the brackets of the arrays
and objects that are open where it begins and ends. So orjson still reads and checks every byte. `[[1,2],[3,4]]` could
become `[[1,END],END]`, `[[0,2],[3,END],END]` and `[[0,4]]`.
"""

from __future__ import annotations

import re
import secrets
from typing import Any, Final

import orjson

from elastickv.dynamodb_api.model import pacing
from elastickv.thresholds import THRESHOLDS

_LEVELS: Final = 3
"""The depth to which a response is encoded piece by piece. A response of several MB has at most 100 items, which are
inside this many arrays and objects."""

# Clients cannot know these names, so no member of theirs has one.
_BEGIN: Final = secrets.token_hex(16)
_END: Final = secrets.token_hex(16)
_OPENING: Final = {ord("{"): f'{{"{_BEGIN}":'.encode(), ord("["): b"["}
_CLOSING: Final = {ord("{"): f',"{_END}":0}}'.encode(), ord("["): f',"{_END}"]'.encode()}
_OTHER_BYTES: Final = bytes(set(range(256)) - set(b'"[]{}'))
_REST_OF_STRING: Final = rb'[^"\\]*+(?:\\.[^"\\]*+)*+"'
_from_string_to_comma: Final = re.compile(
    rb'%b(?:[^",]++|"%b)*+(?=,)' % (_REST_OF_STRING, _REST_OF_STRING), re.DOTALL
).match


def dumps(value: Any) -> bytes:
    """Like `orjson.dumps`, for a response."""
    if not pacing.is_in_slices():
        return orjson.dumps(value)
    pieces: list[bytes] = []
    _encode(value, _LEVELS, pieces)
    return pacing.join(pieces)


def _encode(value: Any, levels: int, pieces: list[bytes]) -> None:
    if not (levels and isinstance(value, dict | list) and 0 < len(value) <= THRESHOLDS.json_members):
        pacing.pause()
        pieces.append(orjson.dumps(value))
    elif isinstance(value, dict):
        for number, (name, member) in enumerate(value.items()):
            pieces.append(b"%b%b:" % (b"," if number else b"{", orjson.dumps(name)))
            _encode(member, levels - 1, pieces)
        pieces.append(b"}")
    else:
        for number, member in enumerate(value):
            pieces.append(b"," if number else b"[")
            _encode(member, levels - 1, pieces)
        pieces.append(b"]")


def loads(text: bytes) -> Any:
    """Like `orjson.loads`. Raises ValueError."""
    if len(text) <= 2 * THRESHOLDS.json_piece_bytes or not pacing.is_in_slices():
        return orjson.loads(text)
    whole = None
    brackets = bytearray()
    unfinished: list[Any] = []  # the array or object of each of these open brackets
    start = 0
    while start < len(text):
        opening = b"".join([_OPENING[bracket] for bracket in brackets]) + b"0" if start else b""
        end, found = _next_piece(text, start)
        still_open = _follow(brackets, found)
        closing = b"".join([_CLOSING[bracket] for bracket in reversed(brackets)]) if end < len(text) else b""
        piece = orjson.loads(b"".join((opening, text[start:end], closing)))
        ends = _remove_ends(piece, len(brackets)) if closing else []
        if start:
            _extend(unfinished, piece)
        else:
            whole = piece
        unfinished[still_open:] = ends[still_open:]
        start = end
        pacing.pause()
    return whole


def _next_piece(text: bytes, start: int) -> tuple[int, bytes]:
    """Return where the piece ends, and its brackets outside of strings. Those of the last piece are not needed."""
    end = text.find(b",", start + THRESHOLDS.json_piece_bytes)
    if end < 0:
        return len(text), b""
    parts = _split_at_quotes(text[start:end])
    if len(parts) % 2 == 0:  # the comma is in a string
        rest = _from_string_to_comma(text, end)
        if rest is None:
            return len(text), b""
        end = rest.end()
        parts = _split_at_quotes(text[start:end])
    return end, b"".join(parts[::2])


def _split_at_quotes(text: bytes) -> list[bytes]:
    """Return the brackets outside and inside of strings, alternately."""
    if b"\\" in text:
        text = text.replace(b"\\\\", b"").replace(b'\\"', b"")
    return text.translate(None, _OTHER_BYTES).replace(b'""', b"").split(b'"')


def _follow(brackets: bytearray, found: bytes) -> int:
    """Open and close `brackets` as a piece does. Return how many of them were never closed."""
    for _ in range(8):  # removing matched pairs leaves few brackets for the slower loop
        found = found.replace(b"[]", b"").replace(b"{}", b"")
    still_open = len(brackets)
    for bracket in pacing.paced(found):
        if bracket in _OPENING:
            brackets.append(bracket)
        elif brackets:
            brackets.pop()
            still_open = min(still_open, len(brackets))
        else:
            raise ValueError("a bracket is closed that is not open")
    return still_open


def _remove_ends(piece: Any, depth: int) -> list[Any]:
    """Remove `_END` from the arrays and objects that are open at the end of a piece. Return them, outermost first."""
    found: list[Any] = []
    members: Any = (piece,)
    for _ in range(depth):
        # The open array or object is the last member, unless an object has a name twice.
        inner = next(member for member in reversed(members) if _is_unfinished(member))
        found.append(inner)
        if isinstance(inner, dict):
            del inner[_END]
            members = inner.values()
        else:
            inner.pop()
            members = inner
    return found


def _is_unfinished(value: Any) -> bool:
    return _END in value if isinstance(value, dict) else isinstance(value, list) and value[-1:] == [_END]


def _extend(unfinished: list[Any], piece: Any) -> None:
    """Add the members of a piece to the arrays and objects that were open where it begins."""
    for container in unfinished:
        if isinstance(container, dict):
            inner = piece.pop(_BEGIN)
            container.update(piece)
        else:
            inner = piece.pop(0)
            container.extend(piece)
        piece = inner
