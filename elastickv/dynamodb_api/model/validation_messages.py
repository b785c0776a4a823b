"""The two kinds of validation messages of AWS.

AWS has an older and a newer validation, with different messages. BatchWriteItem, transactions and Scan use the older
one, and all other operations on items the newer one. PutItem, UpdateItem and DeleteItem put a prefix before the
messages of the newer one. The newer validation cannot parse very deeply nested requests, so these receive the older
messages.

This is the behaviour in October 2026 in most regions: github.com/paritysuite/dynamodb-conformance.
"""

from __future__ import annotations

from collections.abc import Callable
from functools import wraps
from typing import Any, Final, ParamSpec, TypeVar

from elastickv.dynamodb_api.model.errors import InvalidValue, NotOneType, ValidationException

P = ParamSpec("P")
R = TypeVar("R")

ONE_ERROR: Final = "1 validation error detected: "

_MAX_LEVELS: Final = 127
"""The levels of JSON that the newer validation can parse: an attribute of 62 nested documents, which have two levels
each."""


def uses_older_validation(request: Any) -> bool:
    """Whether the request is nested too deeply for the newer validation."""
    return _is_deeper(request, _MAX_LEVELS)


def _is_deeper(value: Any, levels: int) -> bool:
    if value.__class__ is dict:
        return levels <= 0 or any(_is_deeper(member, levels - 1) for member in value.values())
    if value.__class__ is list:
        return levels <= 0 or any(_is_deeper(element, levels - 1) for element in value)
    return False


def newer_messages(function: Callable[P, R]) -> Callable[P, R]:
    """A decorator that replaces the messages of InvalidValue by the newer ones."""

    @wraps(function)
    def wrapper(*arguments: P.args, **options: P.kwargs) -> R:
        try:
            return function(*arguments, **options)
        except InvalidValue as error:
            raise ValidationException(error.newer_message) from None

    return wrapper


def prefixed_messages(function: Callable[P, R]) -> Callable[P, R]:
    """Like `newer_messages`, and adds the prefix. The first argument of the function must be the request or its
    item."""

    @wraps(function)
    def wrapper(*arguments: P.args, **options: P.kwargs) -> R:
        try:
            return function(*arguments, **options)
        except ValidationException as error:
            if isinstance(error, NotOneType) or uses_older_validation(arguments[0]):
                raise
            message = error.newer_message if isinstance(error, InvalidValue) else error.message
            raise ValidationException(ONE_ERROR + message) from None

    return wrapper
