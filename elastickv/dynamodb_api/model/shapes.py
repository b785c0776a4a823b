"""The shape of a request, and the kinds of members that many requests have: items, names and tables."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any, Final

from elastickv.dynamodb_api.model.attributes import TOO_DEEP
from elastickv.dynamodb_api.model.errors import ValidationException
from elastickv.dynamodb_api.model.kinds import (
    MODEL,
    Blob,
    Boolean,
    Kind,
    ListOf,
    MapOf,
    String,
    Struct,
    add_error,
    lower_first,
)

MAX_ARN: Final = 1024
MAX_LEVELS: Final = 110
"""Values with more levels are refused before all other checks, because they are too deep for recursive functions. The
limit for items is lower, and is checked in the same order as by AWS."""
NAME_PATTERN: Final = "[a-zA-Z0-9_.-]+"


class AttributeValueKind(Kind):
    """An attribute value such as {"S": …}. Only the JSON types are checked here. The operation validates the value
    itself later (`attributes.check`)."""

    name = MODEL + "AttributeValue"
    plain = True

    def __init__(self, levels: int = MAX_LEVELS) -> None:
        """Each nesting level has its own instance, so that a request need not count its levels."""
        inner = AttributeValueKind(levels - 1) if levels > 1 else _TooDeep()
        self._struct = _AttributeValue(
            "AttributeValue",
            S=String(),
            N=String(),
            B=Blob(),
            SS=ListOf(String()),
            NS=ListOf(String()),
            BS=ListOf(Blob()),
            M=MapOf(inner),
            L=ListOf(inner),
            NULL=Boolean(),
            BOOL=Boolean(),
        )

    def convert(self, value: Any, *, element: bool = False) -> Any:
        if value.__class__ is dict and len(value) == 1 and (value.get("S") or value.get("N")).__class__ is str:
            return value
        return self._struct.convert(value, element=element)

    def from_null(self) -> Any:
        return {}  # a value without a type, which the operation refuses

    def show(self, value: Any) -> str:
        return self._struct.show(value)

    def describe(self) -> str:
        return "AttributeValue"


class _TooDeep(Kind):
    name = AttributeValueKind.name

    def convert(self, value: Any, *, element: bool = False) -> Any:
        raise ValidationException(TOO_DEEP)


class _AttributeValue(Struct):
    _SHOWN: Final = (
        *("S", "N", "B", "INT", "DECIMAL", "DOUBLE", "SS", "NS", "BS"),
        *("INTSET", "DECIMALSET", "DOUBLESET", "M", "L", "NULL", "BOOL"),
    )
    """The members that AWS shows in messages. Some of them, such as INT, are not in the API."""

    def show(self, value: Any) -> str:
        shown = (
            f"{lower_first(name)}={self.members[name].show(value[name]) if name in value else 'null'}"
            for name in self._SHOWN
        )
        return f"AttributeValue({', '.join(shown)})"


ATTRIBUTE_VALUE: Final = AttributeValueKind()


class Shape(Struct):
    """The members of an operation's request, with their types and constraints.

    `parameters` are members that AWS requires before all other checks, with the message "The parameter 'TableName' is
    required but was not present in the request".
    """

    def __init__(self, /, parameters: Sequence[str] = (), **members: Kind) -> None:
        super().__init__("Request", **members)
        self.parameters = tuple(parameters)

    def accept(self, request: dict[str, Any]) -> dict[str, Any]:
        """Convert and check a request. Raises SerializationException or ValidationException."""
        self.convert(request)
        if self.parameters:
            for name in self.parameters:
                if name not in request:
                    raise ValidationException(f"The parameter '{name}' is required but was not present in the request")
        errors: list[str] = []
        self.check(request, "", errors)
        if errors:
            raise self.exception(request, errors)
        return request

    def exception(self, request: dict[str, Any], errors: list[str]) -> ValidationException:
        """Create the exception for a request that does not meet its constraints."""
        plural = "s" if len(errors) > 1 else ""
        return ValidationException(f"{len(errors)} validation error{plural} detected: {'; '.join(errors)}")


_MAX_VALID_NAMES: Final = 1024


class TableName(String):
    """The name or ARN of a table.

    Names have at least three characters. `min` is 1 for operations on items: there, AWS reports a shorter name without
    checking its pattern, and the message for an empty name says that one character is needed.
    """

    def __init__(self, min: int = 1, *, length_first: bool = False) -> None:
        super().__init__(pattern=NAME_PATTERN, min=min, max=255, length_first=length_first)
        self.valid_names: set[str] = set()
        """A cache of valid names."""

    def check(self, value: Any, path: str, errors: list[str]) -> None:
        if value in self.valid_names:
            return
        if self.min == 1 and len(value) < 3:
            add_error(errors, value, path, f"Member must have length greater than or equal to {3 if value else 1}")
        elif not value.startswith("arn:"):
            before = len(errors)
            super().check(value, path, errors)
            if len(errors) == before and len(self.valid_names) < _MAX_VALID_NAMES:
                self.valid_names.add(value)
        elif len(value) > MAX_ARN:
            add_error(errors, value, path, f"Member must have length less than or equal to {MAX_ARN}")

    def describe(self) -> str:
        return "String"


# members of several operations

NAME: Final = String(pattern=NAME_PATTERN, min=3, max=255)
"""The name of a table or index."""
TABLE_NAME: Final = TableName()
ADMINISTERED_TABLE: Final = TableName(min=3, length_first=True)
NEW_TABLE_NAME: Final = TableName(min=3)
"""The name of a table that is created, or that is a key of a map."""
ITEM: Final = MapOf(ATTRIBUTE_VALUE)
"""An item or key."""
NAMES: Final = MapOf(String())
"""ExpressionAttributeNames."""
VALUES: Final = MapOf(ATTRIBUTE_VALUE)
"""ExpressionAttributeValues."""
RETURN_CONSUMED_CAPACITY: Final = String(enum=("INDEXES", "TOTAL", "NONE"))
RETURN_ITEM_COLLECTION_METRICS: Final = String(enum=("SIZE", "NONE"))
