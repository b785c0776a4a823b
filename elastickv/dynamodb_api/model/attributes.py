"""Attribute values: validation, size, equality and order.

A value has the same form as in JSON, a dict with the type as its only key: {"S": text}, {"N": canonical number},
{"B": base64}, {"BOOL": …}, {"NULL": true}, {"SS"|"NS"|"BS": sorted list}, {"L": values}, {"M": name -> value}. Items
are stored as JSON, too (see `records`).

`check` validates a value. It also changes numbers to their canonical form and sorts sets, so that equal values usually
have equal JSON. Sets in old records may not be sorted.
"""

from __future__ import annotations

from base64 import b64decode
from collections.abc import Callable, Mapping
from typing import Any, Final

from elastickv.dynamodb_api.model import decimals, pacing
from elastickv.dynamodb_api.model.errors import InvalidValue, NotOneType, ValidationException
from elastickv.thresholds import THRESHOLDS

Value = dict[str, Any]
Item = dict[str, Value]
Key = Item
"""The attributes of a primary key."""

MAX_ITEM_BYTES: Final = 400 * 1024
MAX_NAME_BYTES: Final = 65_535
MAX_DEPTH: Final = 31
"""The limit for nested lists and maps. The values in the innermost one are the 32nd level."""

INVALID: Final = "One or more parameter values were invalid: "
EMPTY_NAME: Final = "Empty attribute name"
EMPTY: Final = "Supplied AttributeValue is empty, must contain exactly one of the supported datatypes"
SEVERAL: Final = (
    "Supplied AttributeValue has more than one datatypes set, must contain exactly one of the supported datatypes"
)
TOO_DEEP: Final = (
    "Nesting Levels have exceeded supported limits: Attributes in the item have nested levels beyond supported limit"
)
TOO_LARGE: Final = "Item size has exceeded the maximum allowed size"
UPDATE_TOO_LARGE: Final = "Item size to update has exceeded the maximum allowed size"

SETS: Final = frozenset(("SS", "NS", "BS"))
ORDERED: Final = frozenset(("S", "N", "B"))
"""The types of keys. Only values of these types can be compared with <, <= or BETWEEN."""


def kind_of(value: Value) -> str:
    """The type of a valid value, such as "S"."""
    for kind in value:
        return kind
    raise AssertionError("a value without a type was not refused")


def text_bytes(text: str) -> int:
    """The length of the text in UTF-8 bytes."""
    return len(text) if text.isascii() else len(text.encode())


def blob_bytes(blob: str) -> int:
    """The number of bytes that a base64 text encodes."""
    return len(blob) // 4 * 3 - (blob.endswith("=") + blob.endswith("=="))


# validation


class _EmptyName(ValidationException):
    """The name of a map's member is empty. If the item is also nested too deeply, that is reported instead."""

    type_name = "ValidationException"


def check(value: Value, depth: int = 0) -> int:  # noqa: C901
    """Validate a value, normalise its numbers and sets, and return its size in bytes.

    Raises ValidationException with the message of AWS. `shapes` has checked the JSON types before. `depth` is the
    number of lists and maps that contain this value.
    """
    if len(value) != 1:
        if not value:
            raise NotOneType(EMPTY)
        for kind, data in value.items():
            check({kind: data}, depth)  # errors inside the value are reported first
        raise NotOneType(SEVERAL)
    ((kind, data),) = value.items()
    if kind == "S":
        return len(data) if data.isascii() else len(data.encode())
    if kind == "N":
        text = decimals.canonical(data)
        if text is not data:
            value["N"] = text
        return decimals.size(text)
    if kind == "B":
        return blob_bytes(data)
    if kind == "BOOL":
        return 1
    if kind == "NULL":
        if data is not True:
            raise ValidationException(f"{INVALID}Null attribute value types must have the value of true")
        return 1
    if kind == "M":
        if depth >= MAX_DEPTH:
            raise ValidationException(TOO_DEEP)
        size, next_pause = 3 + len(data), THRESHOLDS.large_item_bytes
        for name, child in data.items():
            if size > next_pause:
                next_pause = pacing.pause_at(size)
            if not name:
                raise _EmptyName(EMPTY_NAME)
            if child is None:
                raise NotOneType(EMPTY)
            size += check_name(name) + check(child, depth + 1)
        return size
    if kind == "L":
        if depth >= MAX_DEPTH:
            raise ValidationException(TOO_DEEP)
        size, next_pause = 3 + len(data), THRESHOLDS.large_item_bytes
        for child in data:
            if size > next_pause:
                next_pause = pacing.pause_at(size)
            size += check(child, depth + 1)
        return size
    return _check_set(kind, value)


def _check_set(kind: str, value: Value) -> int:
    if None in value[kind]:
        raise ValidationException(f"{INVALID}A set may not contain null")
    members: list[str] = value[kind]
    if kind == "SS":
        if not members:
            raise ValidationException(f"{INVALID}An string set  may not be empty")
        if len(set(members)) != len(members):
            listed = ", ".join([f'"{member}"' for member in _as_listed(members, str)])
            raise InvalidValue(
                f"{INVALID}Input collection [{', '.join(members)}] contains duplicates.",
                f"{INVALID}Input collection [{listed}] contains duplicates.",
            )
        members.sort()
        return sum(map(text_bytes, members))
    if kind == "NS":
        if not members:
            raise ValidationException(f"{INVALID}An number set  may not be empty")
        members = [decimals.canonical(member) for member in members]
        if len(set(members)) != len(members):
            raise InvalidValue(
                "Input collection contains duplicates", f"{INVALID}Input collection contains duplicates."
            )
        members.sort(key=decimals.order)
        value["NS"] = members
        return sum(map(decimals.size, members))
    if not members:
        raise ValidationException(f"{INVALID}Binary sets should not be empty")
    if len(set(members)) != len(members):
        listed = ",".join([f'"{member}"' for member in _as_listed(members, b64decode)])
        raise InvalidValue(
            f"{INVALID}Input collection [{', '.join(members)}]of type BS contains duplicates.",
            f"{INVALID}Input collection [{listed}]of type BS contains duplicates.",
        )
    members.sort(key=b64decode)
    return sum(map(blob_bytes, members))


def in_order(kind: str, members: list[str]) -> list[str]:
    """Sort the members of a set like AWS: numbers by value, others by their bytes."""
    return sorted(members, key=None if kind == "SS" else decimals.order if kind == "NS" else b64decode)


def _as_listed(members: list[str], order: Callable[[str], Any]) -> list[str]:
    """The order in which the newer validation lists a set with duplicates: sorted up to the first duplicate, and then
    in the order of the request."""
    seen: set[str] = set()
    for first, member in enumerate(members):
        if member in seen:
            return sorted(members[:first], key=order) + members[first:]
        seen.add(member)
    raise AssertionError("a set without duplicates")


def check_name(name: str) -> int:
    """Validate the name of an attribute and return its size in bytes."""
    size = len(name) if name.isascii() else len(name.encode())
    if size > MAX_NAME_BYTES:
        raise ValidationException(f"{INVALID}Attribute name is too large, must be less than {MAX_NAME_BYTES + 1} bytes")
    return size


def check_item(item: Item) -> int:
    """Validate an item or key, normalise its values, and return its size in bytes."""
    if "" in item:
        raise ValidationException(EMPTY_NAME)
    size, next_pause = 0, THRESHOLDS.large_item_bytes
    for name, value in item.items():
        if size > next_pause:
            next_pause = pacing.pause_at(size)
        size += len(name) if name.isascii() and len(name) < 256 else check_name(name)
        if "S" in value and len(value) == 1:
            text = value["S"]
            size += len(text) if text.isascii() else len(text.encode())
        else:
            try:
                size += check(value)
            except _EmptyName:
                if any(depth_of(attribute) > MAX_DEPTH for attribute in item.values()):
                    raise ValidationException(TOO_DEEP) from None
                raise
    if size > THRESHOLDS.large_item_bytes:
        pacing.checkpoint()
    return size


# the size of valid values


def value_size(value: Value) -> int:
    """The size of a valid value in bytes, as returned by `check`."""
    ((kind, data),) = value.items()
    if kind == "S":
        return len(data) if data.isascii() else len(data.encode())
    if kind == "N":
        return decimals.size(data)
    if kind == "B":
        return blob_bytes(data)
    if kind == "M":
        return 3 + len(data) + item_size(data)
    if kind == "L":
        size, next_pause = 3 + len(data), THRESHOLDS.large_item_bytes
        for element in data:
            if size > next_pause:
                next_pause = pacing.pause_at(size)
            size += value_size(element)
        return size
    if kind == "SS":
        return sum(map(text_bytes, data))
    if kind == "NS":
        return sum(map(decimals.size, data))
    if kind == "BS":
        return sum(map(blob_bytes, data))
    return 1


def item_size(item: Mapping[str, Value]) -> int:
    size, next_pause = 0, THRESHOLDS.large_item_bytes
    for name, value in item.items():
        if size > next_pause:
            next_pause = pacing.pause_at(size)
        size += text_bytes(name) + value_size(value)
    return size


def depth_of(value: Value) -> int:
    """How deeply lists and maps are nested in the value; 0 for all other types."""
    if "M" in value:
        return 1 + max(map(depth_of, value["M"].values()), default=0)
    if "L" in value:
        return 1 + max(map(depth_of, value["L"]), default=0)
    return 0


# equality and order


def equal(left: Value, right: Value) -> bool:
    """Whether two values are equal. The order of a set does not matter."""
    if left == right:
        return True
    kind = kind_of(left)
    if kind not in right:
        return False
    left_data, right_data = left[kind], right[kind]
    if kind in SETS:
        return len(left_data) == len(right_data) and set(left_data) == set(right_data)
    if kind == "L":
        return len(left_data) == len(right_data) and all(map(equal, left_data, right_data))
    if kind == "M":
        return len(left_data) == len(right_data) and all(
            name in right_data and equal(left_data[name], right_data[name]) for name in left_data
        )
    return False


def order(value: Value) -> Any:
    """A sort key for values of the same type (S, N or B). Texts are in the order of their code points, like their
    UTF-8."""
    for kind, data in value.items():
        if kind == "S":
            return data
        if kind == "N":
            return decimals.order(data)
        if kind == "B":
            return b64decode(data)
    raise AssertionError("only S, N and B have an order")


def show(value: Value) -> str:
    """Format a value for a message, such as {S:a}."""
    for kind, data in value.items():
        if kind == "L":
            return f"{{L:[{', '.join(map(show, data))}]}}"
        if kind == "M":
            return f"{{M:{{{', '.join(f'{name}={show(member)}' for name, member in data.items())}}}}}"
        if kind in SETS:
            return f"{{{kind}:[{', '.join(data)}]}}"
        if kind in ("BOOL", "NULL"):
            return f"{{{kind}:{'true' if data else 'false'}}}"
        return f"{{{kind}:{data}}}"
    return "{}"
