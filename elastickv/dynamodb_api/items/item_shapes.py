"""Members and functions that several operations on items use."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from elastickv.dynamodb_api.expressions import legacy
from elastickv.dynamodb_api.items.capacity import ConsumedCapacity, capacity_mode, collection_metrics
from elastickv.dynamodb_api.items.parameters import Expressions
from elastickv.dynamodb_api.items.writes import Change, ItemTest, condition_of
from elastickv.dynamodb_api.model.attributes import Value
from elastickv.dynamodb_api.model.errors import ValidationException
from elastickv.dynamodb_api.model.kinds import Boolean, Kind, ListOf, MapOf, String, Struct, lower_first, required
from elastickv.dynamodb_api.model.registry import Call
from elastickv.dynamodb_api.model.shapes import ATTRIBUTE_VALUE, Shape
from elastickv.dynamodb_api.model.validation_messages import ONE_ERROR, uses_older_validation

COMPARISON_OPERATOR: Final = String(enum=legacy.OPERATORS)
CONDITIONAL_OPERATOR: Final = String(enum=("OR", "AND"))
EXPECTED: Final = MapOf(
    Struct(
        "ExpectedAttributeValue",
        AttributeValueList=ListOf(ATTRIBUTE_VALUE),
        ComparisonOperator=COMPARISON_OPERATOR,
        Exists=Boolean(),
        Value=ATTRIBUTE_VALUE,
    )
)
CONDITIONS: Final = MapOf(
    Struct(
        "Condition",
        AttributeValueList=ListOf(ATTRIBUTE_VALUE),
        ComparisonOperator=required(COMPARISON_OPERATOR),
    )
)
"""The type of QueryFilter, ScanFilter and KeyConditions."""
ATTRIBUTES_TO_GET: Final = ListOf(String(), min=1, max=255)
RETURN_VALUES: Final = String(enum=("ALL_NEW", "UPDATED_OLD", "ALL_OLD", "NONE", "UPDATED_NEW"))
ON_CONDITION_FAILURE: Final = String(enum=("ALL_OLD", "NONE"))
SELECT: Final = String(enum=("SPECIFIC_ATTRIBUTES", "COUNT", "ALL_ATTRIBUTES", "ALL_PROJECTED_ATTRIBUTES"))

_NOT_IN_ENUM: Final = "Failed to satisfy constraint: Member must satisfy enum value set: "
_INVALID_OPERATOR: Final = _NOT_IN_ENUM + "[ALL, OR]"
_NEWER_MESSAGES: Final = {
    "ReturnValues": _NOT_IN_ENUM + "[ALL_OLD, UPDATED_OLD, ALL_NEW, UPDATE_NEW, NONE]",
    "ConditionalOperator": _INVALID_OPERATOR,
}
"""The newer messages of AWS for these members. The lists of values are wrong in AWS, too."""


class WriteShape(Shape):
    """The request of PutItem, UpdateItem or DeleteItem. If it has all required members, the newer validation of AWS
    checks it, which has different messages for some members (see `validation_messages`).

    `one_by_one`: only the first of these errors is reported. UpdateItem does that.
    """

    def __init__(self, *, one_by_one: bool = False, **members: Kind) -> None:
        super().__init__((), **members)
        self.one_by_one = one_by_one

    def exception(self, request: dict[str, Any], errors: list[str]) -> ValidationException:
        if any(name not in request for name in self._required) or uses_older_validation(request):
            return super().exception(request, errors)
        if not request["TableName"]:
            return ValidationException(
                f"{ONE_ERROR}Value at 'TableName' failed to satisfy constraint: "
                "Member must have length greater than or equal to 1"
            )
        table_errors = [
            error for error in errors if error.startswith(f"Value '{request['TableName']}' at 'tableName' ")
        ]
        if table_errors:
            return super().exception(request, table_errors)
        for name, message in _NEWER_MESSAGES.items():
            older = f"Value '{request.get(name)}' at '{lower_first(name)}' failed"
            for index, error in enumerate(errors):
                if error.startswith(older):
                    if self.one_by_one:
                        return super().exception(request, [message])
                    errors[index] = message
        return super().exception(request, errors)


class QueryShape(Shape):
    """The request of Query. If the ConditionalOperator is invalid, no other error is reported."""

    def exception(self, request: dict[str, Any], errors: list[str]) -> ValidationException:
        if request.get("ConditionalOperator", "AND") not in CONDITIONAL_OPERATOR.enum:
            return ValidationException(_INVALID_OPERATOR)
        return super().exception(request, errors)


def expected_of(request: Mapping[str, Any]) -> ItemTest | None:
    """Return the condition of the legacy parameter Expected, or None."""
    conditions = request.get("Expected")
    operator = request.get("ConditionalOperator")
    if conditions is None and operator is None:
        return None
    legacy.check_conditional_operator(operator, conditions, newer_messages=True)
    condition = legacy.expected(conditions or {}, operator)
    return None if condition is None else condition.is_met


def expression_of(expressions: Expressions) -> ItemTest | None:
    """Return the condition of ConditionExpression, or None."""
    prepared = expressions.condition()
    return condition_of(prepared, expressions.values)


def returns_item(request: Mapping[str, Any]) -> bool:
    """Whether the error for a failed condition contains the item."""
    return request.get("ReturnValuesOnConditionCheckFailure") == "ALL_OLD"


def add_metrics(call: Call, change: Change, response: dict[str, Any], key: Mapping[str, Value]) -> dict[str, Any]:
    """Add ConsumedCapacity and ItemCollectionMetrics to the response of a write, if the request asks for them."""
    request = call.request
    mode = capacity_mode(request)
    if mode:
        consumed = ConsumedCapacity(request.get("TableName", change.table.name))  # a statement has no TableName
        old = change.old if change.table.indexes else None
        consumed.write(change.table, old, change.old_size, change.new, change.new_size)
        response["ConsumedCapacity"] = consumed.describe(mode)
    if request.get("ReturnItemCollectionMetrics") == "SIZE":
        metrics = collection_metrics(call.view, change.table, dict(key))
        if metrics is not None:
            response["ItemCollectionMetrics"] = metrics
    return response
