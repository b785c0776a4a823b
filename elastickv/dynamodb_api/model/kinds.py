"""Checks the members of a request and their types, with the error messages of AWS.

Like AWS, this has two passes. The first one converts the JSON to the types of the API: it removes unknown members and
nulls, and changes "true" to a boolean and 1.5 to an integer. The first value that cannot be converted is a
SerializationException. The second pass checks the constraints, in the order in which the model of the API declares the
members, and reports up to ten errors in one ValidationException. After that, the operation checks rules that concern
several members.

The messages come from the tests of dynalite (Apache-2.0), which were recorded with AWS.
"""

from __future__ import annotations

import binascii
import re
from base64 import b64decode, b64encode
from collections.abc import Mapping, Sequence
from typing import Any, Final

from elastickv.dynamodb_api.model import pacing
from elastickv.dynamodb_api.model.errors import SerializationException
from elastickv.thresholds import THRESHOLDS

MAX_ERRORS: Final = 10
MAX_QUOTED: Final = 1 << 16
"""The largest number of characters that a message quotes from a value."""
MAX_LONG: Final = (1 << 63) - 1
MODEL: Final = "com.amazonaws.dynamodb.v20120810."
_PARAMETERIZED: Final = (
    "class sun.reflect.generics.reflectiveObjects.ParameterizedTypeImpl cannot be cast to class java.lang.Class "
    "(sun.reflect.generics.reflectiveObjects.ParameterizedTypeImpl and java.lang.Class are in module java.base of "
    "loader 'bootstrap')"
)
BAD_KEYS: Final = "Map keys must satisfy constraint: "
_STRUCTURE: Final = "Start of structure or map found where not expected"


def _number_type(value: float) -> str:
    return "NUMBER_VALUE" if float(value).is_integer() else "DECIMAL_VALUE"


def show(value: Any) -> str:
    """Format a value for a message."""
    if value is None:
        return "null"
    if value is True or value is False:
        return "true" if value else "false"
    if isinstance(value, list):
        return "[" + ", ".join(map(show, value)) + "]"
    if isinstance(value, dict):
        return "{" + ", ".join(f"{key}={show(member)}" for key, member in value.items()) + "}"
    return str(value)


def excerpt(value: Any, limit: int = MAX_QUOTED) -> Any:
    """Return the first part of a value, with at most about `limit` characters as text."""
    if isinstance(value, str):
        return value[:limit]
    if isinstance(value, list):
        parts: list[Any] = []
        for child in value:
            if limit <= 0:
                break
            parts.append(excerpt(child, limit))
            limit -= _text_length(parts[-1])
        return parts
    if isinstance(value, dict):
        members: dict[str, Any] = {}
        for key, child in value.items():
            if limit <= 0:
                break
            members[key] = excerpt(child, limit)
            limit -= len(key) + _text_length(members[key])
        return members
    return value


def _text_length(value: Any) -> int:
    """The approximate length of a value as text."""
    if isinstance(value, str):
        return len(value) + 1
    if isinstance(value, list):
        return 1 + sum(map(_text_length, value))
    if isinstance(value, dict):
        return 50 + sum(len(key) + _text_length(member) for key, member in value.items())
    return 1


def lower_first(name: str) -> str:
    return name[:1].lower() + name[1:]


def add_error(errors: list[str], value: Any, path: str, constraint: str, kind: Kind | None = None) -> None:
    if len(errors) < MAX_ERRORS:
        value = excerpt(value)
        shown = kind.show(value) if kind is not None else show(value)
        quoted = "null" if value is None else f"'{shown[:MAX_QUOTED]}'"
        errors.append(f"Value {quoted} at '{path}' failed to satisfy constraint: {constraint}")


class Kind:
    """The type of a member. `convert` is the first pass, `check` the second."""

    name = ""
    """The Java type, for messages."""
    required = False
    plain = False
    """There are no constraints, so the second pass can be skipped."""

    def convert(self, value: Any, *, element: bool = False) -> Any:
        """Convert a value, which is not None, to the type of the API. `element` is True for the elements of lists and
        maps, and False for the members of structures."""
        raise NotImplementedError

    def from_null(self) -> Any:
        """The value for a null in a list or map. (A null in a structure means that the member is absent.)"""
        return None

    def check(self, value: Any, path: str, errors: list[str]) -> None:
        """Append a message for each constraint that the converted value does not meet."""

    def show(self, value: Any) -> str:
        """Format a value for a message."""
        return show(value)

    def describe(self) -> str:
        """The name of the type in messages."""
        return type(self).__name__


class _Sized(Kind):
    def __init__(
        self,
        *,
        min: int | None = None,
        max: int | None = None,
        pattern: str = "",
        enum: Sequence[str] = (),
        length_first: bool = False,
    ) -> None:
        self.min = min
        self.max = max
        self.pattern = pattern
        self._match = re.compile(pattern).fullmatch if pattern else None
        self.enum = tuple(enum)
        self.length_first = length_first
        """The length is checked before the pattern. The order differs between the members of the API."""
        self._known = frozenset(enum)
        self.plain = not (pattern or enum or min is not None or max is not None)

    def check(self, value: Any, path: str, errors: list[str]) -> None:
        matches = self._match is None or self._match(value)
        if not matches and not self.length_first:
            add_error(errors, value, path, f"Member must satisfy regular expression pattern: {self.pattern}", self)
        if self.min is not None and len(value) < self.min:
            add_error(errors, value, path, f"Member must have length greater than or equal to {self.min}", self)
        if self.max is not None and len(value) > self.max:
            add_error(errors, value, path, f"Member must have length less than or equal to {self.max}", self)
        if not matches and self.length_first:
            add_error(errors, value, path, f"Member must satisfy regular expression pattern: {self.pattern}", self)
        if self._known and value not in self._known:
            add_error(errors, value, path, f"Member must satisfy enum value set: [{', '.join(self.enum)}]")


class String(_Sized):
    name = "java.lang.String"

    def convert(self, value: Any, *, element: bool = False) -> Any:
        if value.__class__ is str:
            return value
        raise _not_a_scalar(value, "String")


class Blob(Kind):
    """Binary data. It remains a base64 text, which is checked."""

    plain = True

    def convert(self, value: Any, *, element: bool = False) -> Any:
        if value.__class__ is not str:
            if isinstance(value, list):
                raise SerializationException("Unrecognized collection type class java.nio.ByteBuffer")
            if isinstance(value, dict):
                raise SerializationException(_STRUCTURE)
            raise SerializationException("only base-64-encoded strings are convertible to bytes")
        if len(value) % 4:
            raise SerializationException(
                f"Base64 encoded length is expected a multiple of 4 bytes but found: {len(value)}"
            )
        try:
            decoded = b64decode(value, validate=True)
        except (binascii.Error, ValueError):
            raise SerializationException("Invalid last non-pad Base64 character dectected") from None
        if b64encode(decoded) != value.encode():
            raise SerializationException("Invalid last non-pad Base64 character dectected")
        return value


class Boolean(Kind):
    plain = True

    def convert(self, value: Any, *, element: bool = False) -> Any:
        if value is True or value is False:
            return value
        if isinstance(value, str):
            word = value.upper()
            if word in ("TRUE", "1", "YES"):
                return True
            if word in ("FALSE", "0", "NO"):
                return False
            raise SerializationException("Unexpected token received from parser")
        raise _not_a_scalar(value, "Boolean")


class Integer(Kind):
    """An integer. Fractions are rounded down, and numbers beyond 64 bits become the nearest Long, as in Java."""

    def __init__(self, *, min: int | None = None, max: int | None = None, name: str = "Integer") -> None:
        self.min = min
        self.max = max
        self._name = name
        self.plain = min is None and max is None

    def convert(self, value: Any, *, element: bool = False) -> Any:
        if value.__class__ is int:
            return value
        if value.__class__ is float:
            return max(-MAX_LONG - 1, min(int(value // 1), MAX_LONG))
        if value is True or value is False:
            word = "TRUE_VALUE" if value else "FALSE_VALUE"
            raise SerializationException(f"{word} cannot be converted to {self._name}")
        if isinstance(value, str):
            raise SerializationException(f"STRING_VALUE cannot be converted to {self._name}")
        raise _not_a_scalar(value, self._name)

    def check(self, value: Any, path: str, errors: list[str]) -> None:
        if self.min is not None and value < self.min:
            add_error(errors, value, path, f"Member must have value greater than or equal to {self.min}")
        if self.max is not None and value > self.max:
            add_error(errors, value, path, f"Member must have value less than or equal to {self.max}")

    def describe(self) -> str:
        return self._name


def Long(*, min: int | None = None, max: int | None = None) -> Integer:
    return Integer(min=min, max=max, name="Long")


class Double(Integer):
    """A number with a fraction."""

    def __init__(self) -> None:
        super().__init__(name="Double")

    def convert(self, value: Any, *, element: bool = False) -> Any:
        return value if value.__class__ is float else super().convert(value)


def _not_a_scalar(value: Any, name: str) -> SerializationException:
    if value is True or value is False:
        return SerializationException(f"{'TRUE_VALUE' if value else 'FALSE_VALUE'} cannot be converted to {name}")
    if isinstance(value, int | float):
        return SerializationException(f"{_number_type(value)} cannot be converted to {name}")
    if isinstance(value, list):
        return SerializationException(f"Unrecognized collection type class java.lang.{name}")
    return SerializationException(_STRUCTURE)


class ListOf(_Sized):
    def __init__(self, member: Kind, *, min: int | None = None, max: int | None = None) -> None:
        super().__init__(min=min, max=max)
        self.member = member
        self.name = f"java.util.List<{member.name}>"
        self.plain = False

    def convert(self, value: Any, *, element: bool = False) -> Any:
        if value.__class__ is not list:
            if isinstance(value, dict):
                raise SerializationException(_STRUCTURE)
            raise SerializationException(_PARAMETERIZED if element else "Unexpected field type")
        convert = self.member.convert
        from_null = self.member.from_null
        elements = pacing.paced(value) if len(value) > THRESHOLDS.many_values else value
        return [from_null() if item is None else convert(item, element=True) for item in elements]

    def check(self, value: Any, path: str, errors: list[str]) -> None:
        super().check(value, path, errors)
        member = self.member
        for number, element in enumerate(value, 1):
            if len(errors) >= MAX_ERRORS:
                break
            if element is None:
                add_error(errors, None, f"{path}.{number}.member", "Member must not be null")
            elif not member.plain:
                member.check(element, f"{path}.{number}.member", errors)

    def show(self, value: Any) -> str:
        return "[" + ", ".join("null" if element is None else self.member.show(element) for element in value) + "]"

    def describe(self) -> str:
        return f"list of {self.member.describe()}"


class MapOf(_Sized):
    """A map with values of one kind. `keys` and `values` are further constraints for its keys and values."""

    def __init__(
        self,
        value: Kind,
        *,
        min: int | None = None,
        max: int | None = None,
        keys: _Sized | None = None,
        values: _Sized | None = None,
    ) -> None:
        super().__init__(min=min, max=max)
        self.value = value
        self.keys = keys
        self.values = values
        self.name = f"java.util.Map<java.lang.String, {value.name}>"
        # The second pass reports nulls in the map, unless they were converted to another value.
        self.plain = self.plain and value.plain and keys is None and values is None and value.from_null() is not None

    def convert(self, value: Any, *, element: bool = False) -> Any:
        if value.__class__ is not dict:
            if isinstance(value, list):
                raise SerializationException(f"Unrecognized collection type {self.name}")
            raise SerializationException(_PARAMETERIZED if element else "Unexpected field type")
        convert = self.value.convert
        for key, member in pacing.paced(value.items()) if len(value) > THRESHOLDS.many_values else value.items():
            value[key] = self.value.from_null() if member is None else convert(member, element=True)
        return value

    def check(self, value: Any, path: str, errors: list[str]) -> None:  # noqa: C901
        super().check(value, path, errors)
        if self.keys is not None:
            for key in value:
                if len(errors) >= MAX_ERRORS:
                    break
                if _fails(self.keys, key):
                    constraint = f"{BAD_KEYS}[{_constraints(self.keys)}]"
                    add_error(errors, value, path, constraint, self)
        if self.values is not None:
            for member in value.values():
                if len(errors) >= MAX_ERRORS:
                    break
                if member is not None and _fails(self.values, member):
                    constraint = f"Map value must satisfy constraint: [{_constraints(self.values)}]"
                    add_error(errors, value, path, constraint, self)
        if not self.value.plain or None in value.values():
            for key, member in value.items():
                if len(errors) >= MAX_ERRORS:
                    break
                if member is None:
                    add_error(errors, None, f"{path}.{key}.member", "Member must not be null")
                else:
                    self.value.check(member, f"{path}.{key}.member", errors)

    def show(self, value: Any) -> str:
        shown = (f"{key}={'null' if member is None else self.value.show(member)}" for key, member in value.items())
        return "{" + ", ".join(shown) + "}"

    def describe(self) -> str:
        return f"map of {self.value.describe()}"


def _fails(kind: Kind, value: Any) -> bool:
    errors: list[str] = []
    kind.check(value, "", errors)
    return bool(errors)


def _constraints(kind: _Sized) -> str:
    parts = []
    if kind.max is not None:
        parts.append(f"Member must have length less than or equal to {kind.max}")
    if kind.min is not None:
        parts.append(f"Member must have length greater than or equal to {kind.min}")
    if kind.pattern:
        parts.append(f"Member must satisfy regular expression pattern: {kind.pattern}")
    return ", ".join(parts)


class Struct(Kind):
    """A structure. Its members are declared in the order in which AWS checks them."""

    def __init__(self, name: str, /, **members: Kind) -> None:
        self.name = MODEL + name
        self.members = members
        self._required = [member for member, kind in members.items() if kind.required]
        self._constrained = {member: kind for member, kind in members.items() if not kind.plain}
        self.plain = not self._required and not self._constrained

    def convert(self, value: Any, *, element: bool = False) -> Any:
        if value.__class__ is not dict:
            if isinstance(value, list):
                raise SerializationException(f"Unrecognized collection type class {self.name}")
            raise SerializationException("Unexpected value type in payload" if element else "Unexpected field type")
        members = self.members
        errors: dict[str, str] = {}
        # Every value is converted only once. Otherwise the time would multiply with each level of a nested value.
        for name, member in value.items():
            try:
                value[name] = members[name].convert(member)
            except KeyError:
                errors[name] = ""
            except SerializationException as error:
                errors[name] = error.message
        if errors:
            self._remove_or_raise(value, errors)
        return value

    def _remove_or_raise(self, value: dict[str, Any], errors: Mapping[str, str]) -> None:
        """Remove unknown members and nulls. If there are other errors, raise that of the member declared first."""
        for name in errors:
            if value[name] is None or name not in self.members:
                del value[name]
        for name in self.members:
            if name in errors and name in value:
                raise SerializationException(errors[name])

    def check(self, value: Any, path: str, errors: list[str]) -> None:
        found: list[str] = []
        constrained = self._constrained
        for name in self._required:
            if name not in value:
                break
        else:
            for name, member in value.items():
                kind = constrained.get(name)
                if kind is not None:
                    kind.check(member, "", found)
            if not found:
                return
        inside = f"{path}." if path else ""
        for name, kind in self.members.items():
            member = value.get(name)
            if member is not None:
                if not kind.plain:
                    kind.check(member, inside + lower_first(name), errors)
            elif kind.required:
                add_error(errors, None, inside + lower_first(name), "Member must not be null")

    def show(self, value: Any) -> str:
        shown = (
            f"{lower_first(name)}={kind.show(value[name]) if name in value else 'null'}"
            for name, kind in self.members.items()
        )
        return f"{self.describe()}({', '.join(shown)})"

    def describe(self) -> str:
        return self.name.removeprefix(MODEL)


class _Required(Kind):
    """A required member. Everything else comes from the wrapped kind."""

    required = True

    def __init__(self, kind: Kind) -> None:
        self.kind = kind
        self.name = kind.name
        self.plain = kind.plain
        self.convert = kind.convert  # type: ignore[method-assign]  # saves a call for each member
        self.check = kind.check  # type: ignore[method-assign]
        self.show = kind.show  # type: ignore[method-assign]
        self.describe = kind.describe  # type: ignore[method-assign]


def required(kind: Kind) -> Kind:
    """Make a member required ("Member must not be null")."""
    return _Required(kind)
