"""Reads a hash or a JSON document, for its row and for replies. This does not count as an access for eviction."""

from __future__ import annotations

import math
import struct
from abc import abstractmethod
from itertools import islice
from typing import Any, Final

from elastickv.redis_api.codecs.arguments import string_to_float
from elastickv.redis_api.codecs.errors import LimitError, RedisError
from elastickv.redis_api.codecs.geohash import LATITUDE_LIMIT
from elastickv.redis_api.search import loading
from elastickv.redis_api.search.schema.arguments import shown
from elastickv.redis_api.search.schema.definition import (
    BFLOAT16,
    GEO,
    GEOSHAPE,
    LANGUAGES,
    NUMBER_FORMATS,
    NUMERIC,
    TAG,
    TEXT,
    VECTOR,
    Definition,
    Field,
)
from elastickv.redis_api.values.database import Database
from elastickv.redis_api.values.hash.hashes import ExpiringHash, opened
from elastickv.redis_api.values.json.document import Document, inline_text
from elastickv.redis_api.values.json.path_syntax import Query, parse_path
from elastickv.redis_api.values.json.selection import first_value, select
from elastickv.redis_api.values.json.stored import ARRAY, BOOLEAN, INTEGER, MISSING, NUMBER, STRING, type_of
from elastickv.redis_api.values.records import NEVER, Record, RecordType, has_expired, parse, summary_of

MAX_ROW_BYTES: Final = 4 << 20
MAX_RETURNED_BYTES: Final = 16 << 20
"""All matches of one path together. The matches of `$..*` are many times as large as their document."""
TEXT_SEPARATOR: Final = b"\xff"
"""Joins the strings of a JSON field that has several. UTF-8 never has this byte."""
_MAX_POINT_BYTES: Final = 256
"""Redis takes no longer text for a location either."""
_NUMBER: Final = struct.Struct("<d")
_POINT: Final = struct.Struct("<dd")
_BOX: Final = struct.Struct("<dddd")


class NotIndexable(Exception):
    """The document cannot be indexed."""

    def __init__(self, reason: bytes, is_oversized: bool = False) -> None:
        super().__init__(reason)
        self.reason = reason
        self.is_oversized = is_oversized
        """The document exceeds a limit that Redis does not have. Otherwise Redis would leave it out, too."""


def too_large(most_bytes: int) -> NotIndexable:
    return NotIndexable(b"the indexed values have more than %d bytes" % most_bytes, True)


def failed_with(what: bytes, error: RedisError) -> NotIndexable:
    return NotIndexable(b"%b: %b" % (what, error.text.removeprefix(b"ERR ")), isinstance(error, LimitError))


def _unfit(field: Field, reason: bytes) -> NotIndexable:
    return NotIndexable(b"the %b field %b %b" % (field.type, shown(field.name), reason))


def _unreadable(field: Field, error: RedisError) -> NotIndexable:
    return failed_with(b"the %b field %b cannot be read" % (field.type, shown(field.name)), error)


class Content:
    def __init__(self, db: Database, definition: Definition, record: Record) -> None:
        self.db = db
        self.definition = definition
        self.record = record
        self.has_valid_shapes = False
        """The shapes have not changed since they were indexed, so they need no check."""

    @abstractmethod
    def part(self, field: Field) -> bytes | None:
        """The values of a field as a row has them: texts, or packed numbers. None if the field has no value.

        Raises NotIndexable."""

    def score_part(self, field: Field) -> bytes | None:
        """The `part` of the SCORE_FIELD. Without a finite number there, the document has the SCORE of the index."""
        part = self._part_if_valid(field)[: _NUMBER.size]
        return part if part and math.isfinite(_NUMBER.unpack(part)[0]) else None

    def language(self) -> bytes:
        """Without a known language in the LANGUAGE_FIELD, the document has the LANGUAGE of the index."""
        field = self.definition.language_field
        name = b"" if field is None else self._part_if_valid(field)[:64].strip().lower()
        return name if name in LANGUAGES else self.definition.language

    def _part_if_valid(self, field: Field) -> bytes:
        try:
            return self.part(field) or b""
        except NotIndexable as unfit:
            if unfit.is_oversized:
                raise
            return b""

    def deadlines(self) -> tuple[int, int]:
        """When the document expires, and when the first of its indexed fields does; 0 for never."""
        return self.record.deadline, 0

    @abstractmethod
    def value(self, name: bytes) -> bytes | None:
        """What RETURN shows for a field of the index, a field of the hash or a JSON path."""

    def all_values(self, name: bytes) -> bytes | None:
        """What RETURN shows from dialect 3 on: in a JSON document, an array of all matches of the path."""
        return self.value(name)

    def has_number_at(self, path: bytes) -> bool:
        """Whether a JSON path, for which `value` has returned a text, selects a number."""
        return False

    @abstractmethod
    def everything(self) -> dict[bytes, bytes]:
        """What a reply without RETURN shows. The caller must not change it."""


def open_content(db: Database, definition: Definition, physical: bytes) -> Content | None:
    """Return None if the key does not exist, has expired, or has another type than the index covers."""
    raw = db.view.get(physical)
    if raw is None:
        return None
    record = parse(physical, raw)
    if record.type is not (RecordType.JSON if definition.on_json else RecordType.HASH):
        return None
    if has_expired(raw, db.view.due_ms):
        db.view.confirm_expiry()
        return None
    return _OfJson(db, definition, record) if definition.on_json else _OfHash(db, definition, record)


def _point(field: Field, text: bytes) -> bytes:
    words = text.replace(b",", b" ").split() if len(text) <= _MAX_POINT_BYTES else []
    numbers = [string_to_float(word) for word in words]
    if len(numbers) == 2:
        longitude, latitude = numbers
        if longitude is not None and latitude is not None and abs(longitude) <= 180 and abs(latitude) <= LATITUDE_LIMIT:
            return _POINT.pack(longitude, latitude)
    raise _unfit(field, b"needs a valid longitude,latitude, not %b" % shown(text))


def _bounding_box(content: Content, field: Field, text: bytes) -> bytes:
    """Return the packed bounding box of a shape, for its row. A search reads the shape itself from the document."""
    view = content.db.view
    view.pause()  # even a short text may take milliseconds, because a long edge becomes many points
    try:
        loading.load()
        from elastickv.redis_api.search.analysis import shapes

        return _BOX.pack(*shapes.bounds_of(view, text, field.coordinate_system, is_valid=content.has_valid_shapes))
    except RedisError as error:
        raise _unreadable(field, error) from None


class _OfHash(Content):
    def __init__(self, db: Database, definition: Definition, record: Record) -> None:
        super().__init__(db, definition, record)
        self._hash = opened(db, record)

    def part(self, field: Field) -> bytes | None:
        text = self._hash.get(field.identifier)
        if text is None:
            return None
        if field.type == NUMERIC:
            if len(text) > MAX_ROW_BYTES:
                raise too_large(MAX_ROW_BYTES)
            number = string_to_float(text.strip())
            if number is None:
                raise _unfit(field, b"needs a number, not %b" % shown(text))
            return _NUMBER.pack(number)
        if field.type == VECTOR and len(text) != field.vector_bytes:
            raise _unfit(field, b"needs %d bytes, not %d" % (field.vector_bytes, len(text)))
        if field.coordinate_system:
            return _bounding_box(self, field, text)
        return _point(field, text) if field.type == GEO else text

    def deadlines(self) -> tuple[int, int]:
        found, expires = self._hash, self.record.deadline
        if not isinstance(found, ExpiringHash):
            return expires, 0
        _, changes, last = summary_of(self.record.raw)
        if not self.definition.filter:  # a filter may read any field
            changes = min([found.deadline(field.identifier) or NEVER for field in self.definition.fields])
        return min(expires or NEVER, last) % NEVER, changes % NEVER

    def value(self, name: bytes) -> bytes | None:
        field = self.definition.by_name.get(name)
        return self._hash.get(name if field is None else field.identifier)

    def everything(self) -> dict[bytes, bytes]:
        return self._hash.all()


class _OfJson(Content):
    def __init__(self, db: Database, definition: Definition, record: Record) -> None:
        super().__init__(db, definition, record)
        self._document = Document(db, record)
        self._is_inline = not self._document.values.parts.records

    def part(self, field: Field) -> bytes | None:
        query, members = field.path, field.members
        assert query is not None
        if members is not None and self._is_inline:  # the usual cases, in a third of the time
            value = self._document.root()
            for name in members:
                value = value.get(name) if isinstance(value, dict) else None
            if value is None:
                return None
            if not isinstance(value, list):
                if query.keys is not None:
                    return self._packed(field, value)
            elif field.type in (TAG, TEXT) and value and all(isinstance(element, str) for element in value):
                return TEXT_SEPARATOR.join([element.encode() for element in value])
        return self._only_shape(field, query) if field.type == GEOSHAPE else self._joined(field, query)

    def _only_shape(self, field: Field, query: Query) -> bytes | None:
        try:
            values = [value for _, value in islice(select(self._document, query), 2)]
        except RedisError as error:
            raise _unreadable(field, error) from None
        if len(values) > 1:
            raise _unfit(field, b"cannot have several values")
        shape = values[0] if values else None
        return None if shape is None else self._packed(field, shape)

    def _joined(self, field: Field, query: Query) -> bytes | None:
        """The values of all matches, and the elements of those that are arrays."""
        parts: list[bytes] = []
        size = 0
        try:
            for _, match in select(self._document, query):
                if type_of(match) != ARRAY or (field.type == VECTOR and not self._has_arrays(match)):
                    if match is not None:
                        parts.append(self._packed(field, match))
                        size += len(parts[-1]) + 1
                else:
                    for _, value in self._document.values.children(match):
                        if value is not None and size <= MAX_ROW_BYTES:
                            parts.append(self._packed(field, value))
                            size += len(parts[-1]) + 1
                if size > MAX_ROW_BYTES:
                    raise too_large(MAX_ROW_BYTES)
        except RedisError as error:
            raise _unreadable(field, error) from None
        return (b"" if field.type in (NUMERIC, GEO, VECTOR) else TEXT_SEPARATOR).join(parts) if parts else None

    def _has_arrays(self, array: Any) -> bool:
        return not len(array) or type_of(self._document.values.child(array, 0)) == ARRAY

    def _packed(self, field: Field, value: Any) -> bytes:
        kind = type_of(value)
        if field.type == NUMERIC:
            if kind in (INTEGER, NUMBER):
                return _NUMBER.pack(value)
        elif field.type == VECTOR:
            if kind == ARRAY:
                return self._vector(field, value)
        elif kind == STRING:
            if len(value) > MAX_ROW_BYTES:
                raise too_large(MAX_ROW_BYTES)
            text = self._document.values.whole_string(value).encode()
            if field.coordinate_system:
                return _bounding_box(self, field, text)
            return _point(field, text) if field.type == GEO else text
        elif kind == BOOLEAN and field.type == TAG:
            return b"true" if value else b"false"
        raise _unfit(field, b"cannot have a JSON value of type %b" % kind.encode())

    def _vector(self, field: Field, array: Any) -> bytes:
        count = field.dimensions
        if len(array) != count:
            raise _unfit(field, b"needs %d numbers, not %d" % (count, len(array)))
        numbers = array if type(array) is list else [value for _, value in self._document.values.children(array)]
        try:
            if field.number_type != BFLOAT16:
                return struct.pack(f"<{count}{NUMBER_FORMATS[field.number_type]}", *numbers)
            wide = struct.unpack(f"<{count}I", struct.pack(f"<{count}f", *numbers))
            return struct.pack(f"<{count}H", *[(bits + 0x7FFF + (bits >> 16 & 1)) >> 16 for bits in wide])
        except (struct.error, OverflowError):
            raise _unfit(field, b"needs numbers of type %b" % field.number_type) from None

    def _path_of(self, name: bytes) -> Query | None:
        field = self.definition.by_name.get(name)
        if field is not None:
            return field.path
        return parse_path(name).query if name.startswith(b"$") else None

    def all_values(self, name: bytes) -> bytes | None:
        query = self._path_of(name)
        if query is None:
            return None
        if not query.steps:
            return b"[%b]" % self._whole()
        texts: list[bytes] = []
        size = 0
        for _, value in select(self._document, query):
            texts.append(self._document.text_of(value))
            size += len(texts[-1])
            if size > MAX_RETURNED_BYTES:
                raise RedisError(b"ERR the matches of %b have more than %d bytes" % (shown(name), MAX_RETURNED_BYTES))
        return b"[%b]" % b",".join(texts) if texts else None

    def value(self, name: bytes) -> bytes | None:
        query = self._path_of(name)
        if query is None:
            return None
        if not query.steps:
            return self._whole()
        value = first_value(self._document, query)
        if value is MISSING or value is None:
            return None
        if type_of(value) == STRING:
            return self._document.values.whole_string(value).encode()
        return b"%d" % value if type(value) is bool else self._document.text_of(value)

    def has_number_at(self, path: bytes) -> bool:
        return type_of(first_value(self._document, parse_path(path).query)) in (INTEGER, NUMBER)

    def _whole(self) -> bytes:
        text = inline_text(self.record)
        if text is not None:
            return text
        pieces: list[bytes] = []
        self._document.write_all(pieces.append)
        return b"".join(pieces)

    def everything(self) -> dict[bytes, bytes]:
        return {b"$": self._whole()}
