"""Reads the values of a document. An *open* value is a plain one or a `Stored` one, but never a reference (`text`)."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Any, Final

from elastickv.kv.keyspace import u64
from elastickv.redis_api.values.json import arrays, objects, strings
from elastickv.redis_api.values.json.arrays import StoredArray
from elastickv.redis_api.values.json.objects import StoredObject
from elastickv.redis_api.values.json.parts import Parts
from elastickv.redis_api.values.json.strings import StoredString
from elastickv.redis_api.values.json.text import MARK, STORED_MARK, encode, to_stored

Stored = StoredArray | StoredObject | StoredString
Key = str | int
"""The name of a member, or the index of an element."""

ARRAY: Final = "array"
OBJECT: Final = "object"
STRING: Final = "string"
INTEGER: Final = "integer"
NUMBER: Final = "number"
BOOLEAN: Final = "boolean"
_TYPES: Final[dict[type, str]] = {
    list: ARRAY,
    StoredArray: ARRAY,
    dict: OBJECT,
    StoredObject: OBJECT,
    str: STRING,
    StoredString: STRING,
    int: INTEGER,
    float: NUMBER,
    bool: BOOLEAN,
    type(None): "null",
}
_LETTERS: Final[dict[type, str]] = {
    StoredArray: arrays.LETTER,
    StoredObject: objects.LETTER,
    StoredString: strings.LETTER,
}
_BRACKETS: Final = {ARRAY: (b"[", b",", b"]"), OBJECT: (b"{", b",", b"}"), STRING: (b'"', b"", b'"')}

MISSING: Final[Any] = object()


def type_of(value: Any) -> str:
    """The reply to JSON.TYPE."""
    return _TYPES[type(value)]


def length_of(value: Any) -> int:
    """Return the length of an array, an object or a string. The length of a string is in bytes."""
    return len(value.encode()) if type(value) is str else len(value)


def reference_to(value: Stored) -> str:
    return f"{MARK}{_LETTERS[type(value)]}{value.id}"


class Values:
    def __init__(self, parts: Parts) -> None:
        self.parts = parts
        self._opened: dict[str, Stored] = {}

    def open(self, value: Any) -> Any:
        if type(value) is str and value.startswith(MARK):
            return self._stored(value[len(MARK) :])
        return value

    def _stored(self, name: str) -> Stored:
        found = self._opened.get(name)
        if found is None:
            id = int(name[1:])
            if name[0] == arrays.LETTER:
                found = StoredArray(self.parts, id)
            elif name[0] == objects.LETTER:
                found = StoredObject(self.parts, id, self.parts.numbers(u64(id)))
            else:
                found = StoredString(self.parts, id, self.parts.numbers(u64(id)))
            self._opened[name] = found
        return found

    def child(self, value: Any, key: Key) -> Any:
        """Return the open member or element, or MISSING. An index must not be negative."""
        if isinstance(key, str):
            if type(value) is dict:
                return self.open(value.get(key, MISSING))
            run = value.run_of(key) if type(value) is StoredObject else b""
            return self.open(self.parts.members(run)[key]) if run else MISSING
        if type_of(value) != ARRAY or key >= len(value):
            return MISSING
        if type(value) is list:
            return self.open(value[key])
        id, start, _ = value.run_at(key)
        return self.open(self.parts.members(u64(id))[key - start])

    def elements(self, array: Any, indexes: range) -> Iterator[tuple[int, Any]]:
        is_plain = type(array) is list
        pairs = zip(indexes, map(array.__getitem__, indexes), strict=True) if is_plain else array.elements(indexes)
        for index, element in pairs:
            self.parts.work(1)
            yield index, self.open(element)

    def children(self, value: Any) -> Iterator[tuple[Key, Any]]:
        """Yield the open members or elements. Other values have none."""
        kind = type_of(value)
        if kind == ARRAY:
            yield from self.elements(value, range(len(value)))
        elif kind == OBJECT:
            for name, member in value.items():
                self.parts.work(1)
                yield name, self.open(member)

    def whole_string(self, value: Any) -> str:
        return value if isinstance(value, str) else "".join(value.pieces())

    def equal(self, one: Any, other: Any, others: Values, by_value: bool) -> bool:
        """Compare two open values. `other` belongs to the document of `others`. With `by_value`, 3 equals 3.0."""
        kind, other_kind = type_of(one), type_of(other)
        if kind != other_kind:
            return by_value and {kind, other_kind} == {INTEGER, NUMBER} and bool(one == other)
        if kind not in _BRACKETS or (type(one) is str and type(other) is str):
            return bool(one == other)
        if length_of(one) != length_of(other):
            return False
        if kind == STRING:
            return self.whole_string(one) == others.whole_string(other)
        for key, child in self.children(one):
            counterpart = others.child(other, key)
            if counterpart is MISSING or not self.equal(child, counterpart, others, by_value):
                return False
        return True

    def write(self, value: Any, emit: Callable[[bytes], None]) -> None:
        """Emit the JSON text of an open value in pieces. Parts are not parsed for this."""
        if type(value) not in _LETTERS:
            self.write_stored(to_stored(encode(value)), emit)
            return
        opening, separator, closing = _BRACKETS[type_of(value)]
        emit(opening)
        for number, key in enumerate(value.run_keys()):
            if number:
                emit(separator)
            self.write_stored(self.parts.existing(key)[1:-1], emit)
        emit(closing)

    def write_stored(self, text: bytes, emit: Callable[[bytes], None]) -> None:
        first, *others = text.split(STORED_MARK)
        emit(first)
        for piece in others:
            name, _, rest = piece.partition(b'"')
            self.write(self._stored(name.decode()), emit)
            emit(rest)

    def drop(self, value: Any) -> None:
        """Delete the parts of a plain value or a reference that leaves the document."""
        if self.parts.records and type(value) in (str, list, dict):
            self.drop_stored(to_stored(encode(value)))

    def drop_stored(self, text: bytes) -> None:
        for piece in text.split(STORED_MARK)[1:]:
            stored = self._stored(piece.partition(b'"')[0].decode())
            others = stored.other_keys()
            for key in list(stored.run_keys()):
                self.drop_stored(self.parts.existing(key))
                self.parts.put(key, None)
            for key in others:
                self.parts.put(key, None)
