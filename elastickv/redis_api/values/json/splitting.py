"""Cuts a large JSON text into parts, without ever holding more than a few KB of it as Python objects.

A regular expression finds the members of an array or object that fit into a run, and orjson then parses and checks
them. A member that is too large for a run is cut in the same way, and the run gets its reference.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator
from functools import cache
from typing import Any, Final

from elastickv.kv.keyspace import u64
from elastickv.redis_api.values.json.arrays import Child, StoredArray
from elastickv.redis_api.values.json.objects import StoredObject
from elastickv.redis_api.values.json.parts import BYTES_PER_STEP
from elastickv.redis_api.values.json.stored import Values, reference_to
from elastickv.redis_api.values.json.strings import StoredString
from elastickv.redis_api.values.json.text import (
    MAX_DEPTH,
    QUOTED_MARK,
    STRING,
    TOO_DEEP,
    encode,
    invalid,
    parse,
    to_stored,
)
from elastickv.thresholds import THRESHOLDS

_CLOSING: Final = {b"[": b"]", b"{": b"}"}
_SPACES: Final = re.compile(rb"[ \t\r\n]*")
_STRING: Final = re.compile(STRING, re.DOTALL)
_SCALAR: Final = re.compile(rb'[^ \t\r\n,:"\[\]{}]*')
_CHARACTERS: Final = re.compile(
    rb'(?>(?:[^"\\]++|\\[^u]|\\u[dD][89abAB]..\\u....|\\u(?![dD][89abAB])....)*)', re.DOTALL
)
"""Matches the content of a string. A match never ends within an escape sequence or a surrogate pair."""


@cache
def _members(pattern: bytes) -> Callable[[bytes, int, int], re.Match[bytes] | None]:
    """Compile a pattern in which %b stands for a member of an array or object. Only large texts need this."""
    inner = b""
    for _ in range(MAX_DEPTH):
        inner = rb'|[\[{](?>(?:[^"\[\]{}]++|%b%b)*)[\]}]' % (STRING, inner)
    return re.compile(pattern % (rb'(?>(?:[^",\[\]{}]++|%b%b)*)' % (STRING, inner)), re.DOTALL).match


def largest_run() -> int:
    """The maximum size of a run in bytes. A new run is filled up to the size of a part, and edits may double that."""
    return 2 * THRESHOLDS.document_part_bytes


def split(values: Values, text: bytes, depth: int, always: bool = False) -> Any:
    """Parse a value that is going to be inside `depth` arrays and objects, and store what is large in parts.

    Returns a plain value or a reference; with `always`, an array, object or string becomes a reference.
    Raises RedisError.
    """
    if len(text) <= largest_run() and not always:
        return parse(text, depth)
    splitter = _Splitter(values, text)
    value = splitter.value(depth, always)
    if splitter.next_byte():
        raise invalid("unexpected content after document", splitter.at)
    return value


def split_into_runs(values: Values, array_text: bytes) -> list[Child]:
    splitter = _Splitter(values, array_text)
    return [splitter.put_run(members) for members, _ in splitter.runs(0)]


class _Splitter:
    def __init__(self, values: Values, text: bytes) -> None:
        self._values = values
        self._parts = values.parts
        self._text = text
        self.at = 0
        self._parts.work(len(text) // BYTES_PER_STEP)
        self._several = _members(rb"(?>(?:%b,)*)")
        self._parts.view.pause()
        self._single = _members(rb"%b[,\]}]")

    def next_byte(self) -> bytes:
        """Skip white space, and return the next byte without consuming it; empty at the end of the text."""
        while (end := self._end_of(_SPACES, self.at + THRESHOLDS.part_bytes)) > self.at:
            self.at = end
            self._parts.view.pause()
        return self._text[self.at : self.at + 1]

    def _end_of(self, pattern: re.Pattern[bytes], limit: int) -> int:
        found = pattern.match(self._text, self.at, limit)
        return self.at if found is None else found.end()

    def _token(self, pattern: re.Pattern[bytes]) -> Any:
        start, self.at = self.at, self._end_of(pattern, len(self._text))
        if start == self.at:
            raise invalid("unexpected character" if start < len(self._text) else "unexpected end of data", start)
        return parse(self._text[start : self.at], 0, start)

    def value(self, depth: int, always: bool = False) -> Any:
        first = self.next_byte()
        if first == b'"':
            return self._token(_STRING) if self._text.startswith(QUOTED_MARK, self.at) else self._string(always)
        if first not in _CLOSING:
            return self._token(_SCALAR)
        if depth >= MAX_DEPTH:
            raise TOO_DEEP
        runs: list[Child] = []
        stored: StoredObject | None = None
        for members, is_last in self.runs(depth):
            if is_last and not (always or runs or stored is not None):
                return members
            if first == b"{":
                stored = StoredObject.create(self._parts) if stored is None else stored
                self._extend(stored, members)
            elif members:
                runs.append(self.put_run(members))
        return reference_to(StoredArray.create(self._parts, runs) if stored is None else stored)

    def put_run(self, members: list[Any]) -> Child:
        id = self._parts.new_id()
        self._parts.put(u64(id), to_stored(encode(members)))
        return id, len(members)

    def _extend(self, stored: StoredObject, members: dict[str, Any]) -> None:
        """Add members to a stored object. A duplicate name keeps its first position, and gets its last value."""
        for name in list(members) if len(stored) else ():
            if key := stored.run_of(name):
                earlier = self._parts.members(key)
                self._values.drop(earlier[name])
                self._parts.put(key, to_stored(encode(earlier | {name: members.pop(name)})))
        stored.extend(members)

    def runs(self, depth: int) -> Iterator[tuple[Any, bool]]:
        """Read an array or object. Yields its members as lists or dicts, each with whether it is the last."""
        opening = self.next_byte()
        self.at += 1
        members: Any = [] if opening == b"[" else {}
        size = 0
        after = self.next_byte()
        if after == _CLOSING[opening]:
            self.at += 1
        else:
            after = b","
        while after == b",":
            start = self.at
            more = self._small_members(opening, depth, THRESHOLDS.document_part_bytes - size)
            if more is not None:
                more_size = self.at - start
            else:
                more = [self.value(depth + 1)] if opening == b"[" else {self._name(): self.value(depth + 1)}
                more_size = len(encode(more))
            self._parts.work(1 + more_size // BYTES_PER_STEP)
            if members and size + more_size > THRESHOLDS.document_part_bytes:
                yield members, False
                members, size = more, more_size
            else:
                self._join(members, more)
                size += more_size
            after = self.next_byte()
            if after not in (b",", _CLOSING[opening]):
                raise invalid(f"expected ',' or '{_CLOSING[opening].decode()}'", self.at)
            self.at += 1
        yield members, True

    def _small_members(self, opening: bytes, depth: int, room: int) -> Any:
        """Read the members that fit into `room`, or else one that fits into a run, or else return None."""
        text, start = self._text, self.at
        found = self._several(text, start, start + max(room, 0))
        if found is None or found.end() == start:
            found = self._single(text, start, start + largest_run())
        if found is None:
            return None
        self.at = found.end() - 1
        members = parse(b"%b%b%b" % (opening, text[start : self.at], _CLOSING[opening]), depth, start - 1)
        if not members:
            raise invalid("expected a value", self.at)
        return members

    def _join(self, members: Any, more: Any) -> None:
        if isinstance(members, list):
            members.extend(more)
            return
        for name in [name for name in more if name in members]:
            self._values.drop(members[name])
        members.update(more)

    def _name(self) -> Any:
        self.next_byte()
        name = self._token(_STRING)
        if self.next_byte() != b":":
            raise invalid("expected ':' after key", self.at)
        self.at += 1
        return name

    def _string(self, always: bool) -> str:
        text = self._text
        stored: StoredString | None = None
        self.at += 1
        while True:
            start, end = self.at, self._end_of(_CHARACTERS, self.at + THRESHOLDS.document_part_bytes)
            while start < end < len(text) and text[end] & 0xC0 == 0x80:  # within a character of UTF-8
                end -= 1
            is_last = text[end : end + 1] == b'"'
            if end == start and not is_last:
                raise invalid("a string is not closed, or has an invalid character", start)
            piece: str = parse(b'"%b"' % text[start:end], 0, start - 1)
            self.at = end + int(is_last)
            if is_last and stored is None and not always:
                return piece
            stored = StoredString.create(self._parts) if stored is None else stored
            stored.append(piece)
            self._parts.work((end - start) // BYTES_PER_STEP)
            if is_last:
                return reference_to(stored)
