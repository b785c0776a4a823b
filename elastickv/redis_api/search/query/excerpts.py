"""The options HIGHLIGHT and SUMMARIZE of FT.SEARCH."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Final

from elastickv.redis_api.codecs.errors import RedisError
from elastickv.redis_api.search.schema.arguments import Arguments, shown
from elastickv.redis_api.search.schema.definition import TEXT, Definition, Field
from elastickv.redis_api.search.schema.syntax import MAX_FIELDS

MAX_MARKER_BYTES: Final = 256
"""A tag of HIGHLIGHT, or the SEPARATOR of SUMMARIZE."""
MAX_FRAGMENTS: Final = 1000


@dataclass(slots=True)
class Highlight:
    opening: bytes = b"<b>"
    closing: bytes = b"</b>"


@dataclass(slots=True)
class Summary:
    fragments: int = 3
    words: int = 20
    """The length of a fragment."""
    separator: bytes = b"... "


class Excerpts:
    """Each option may be given several times, for different fields."""

    def __init__(self, definition: Definition) -> None:
        if not definition.options.isdisjoint((b"NOHL", b"NOOFFSETS")):
            raise RedisError(b"ERR HIGHLIGHT and SUMMARIZE cannot be used on an index with NOHL or NOOFFSETS")
        self._named = {field.identifier: field for field in definition.by_name.values() if field.type == TEXT}
        self._named |= {name: field for name, field in definition.by_name.items() if field.type == TEXT}
        self._definition = definition
        self.highlights: dict[Field, Highlight] = {}
        self.summaries: dict[Field, Summary] = {}

    def field_of(self, name: bytes) -> Field | None:
        """Return the TEXT field with this name or identifier, if an option concerns it."""
        field = self._named.get(name)
        return field if field in self.highlights or field in self.summaries else None

    def read(self, option: bytes, arguments: Arguments) -> None:
        fields = self._read_fields(arguments)
        if option == b"SUMMARIZE":
            self.summaries |= dict.fromkeys(fields, _read_summary(arguments))
        else:
            tags = [_marker(arguments, b"TAGS") for _ in range(2)] if arguments.accept(b"TAGS") else []
            self.highlights |= dict.fromkeys(fields, Highlight(*tags))

    def _read_fields(self, arguments: Arguments) -> list[Field]:
        names = arguments.counted(b"FIELDS", MAX_FIELDS) if arguments.accept(b"FIELDS") else []
        for name in names:
            if name not in self._named and name not in self._definition.by_name:
                raise RedisError(b"ERR Property %b is not in schema" % shown(name))
        return [self._named[name] for name in names or self._named if name in self._named]


def _read_summary(arguments: Arguments) -> Summary:
    summary = Summary()
    while True:
        if arguments.accept(b"FRAGS"):
            summary.fragments = arguments.integer(b"FRAGS", 1, MAX_FRAGMENTS)
        elif arguments.accept(b"LEN"):
            summary.words = max(1, arguments.integer(b"LEN"))
        elif arguments.accept(b"SEPARATOR"):
            summary.separator = _marker(arguments, b"SEPARATOR")
        else:
            return summary


def _marker(arguments: Arguments, option: bytes) -> bytes:
    marker = arguments.value(option)
    if len(marker) > MAX_MARKER_BYTES:
        raise RedisError(b"ERR an argument of %b may have %d bytes at most" % (option, MAX_MARKER_BYTES))
    return marker
