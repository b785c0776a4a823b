"""DescribeTimeToLive and UpdateTimeToLive.

An update takes effect at once. In contrast to AWS, the next change is possible within an hour.
"""

from __future__ import annotations

from typing import Any

from elastickv.dynamodb_api.items import deadlines
from elastickv.dynamodb_api.model.errors import ValidationException
from elastickv.dynamodb_api.model.kinds import Boolean, String, Struct, required
from elastickv.dynamodb_api.model.registry import ADMIN, READ, Call, Growth, operation
from elastickv.dynamodb_api.model.shapes import ADMINISTERED_TABLE, Shape
from elastickv.dynamodb_api.tables import tables
from elastickv.dynamodb_api.tables.arns import check_account
from elastickv.dynamodb_api.tables.tables import described_table


@operation(
    "DescribeTimeToLive",
    permission=READ,
    shape=Shape(parameters=("TableName",), TableName=ADMINISTERED_TABLE),
    write=False,
)
def describe_time_to_live(call: Call) -> dict[str, Any]:
    """Return the status of time to live, and its attribute."""
    table = described_table(call.view, call.request["TableName"])
    if not table.ttl_attribute:
        return {"TimeToLiveDescription": {"TimeToLiveStatus": "DISABLED"}}
    return {"TimeToLiveDescription": {"TimeToLiveStatus": "ENABLED", "AttributeName": table.ttl_attribute}}


def _update_shape(shortest_name: int) -> Shape:
    specification = Struct(
        "TimeToLiveSpecification",
        AttributeName=required(String(min=shortest_name, max=255)),
        Enabled=required(Boolean()),
    )
    return Shape(
        parameters=("TableName",), TableName=ADMINISTERED_TABLE, TimeToLiveSpecification=required(specification)
    )


@operation(
    "UpdateTimeToLive",
    permission=ADMIN,
    growth=Growth.NONE,
    shape=_update_shape(shortest_name=0),
)
def update_time_to_live(call: Call) -> dict[str, Any]:
    """Enable or disable time to live, which deletes items after the time in an attribute."""
    specification = call.request["TimeToLiveSpecification"]
    if specification["Enabled"] or not call.is_from_terraform:  # the provider needs no name to disable it
        _update_shape(shortest_name=1).accept(call.request)
    check_account(call.request["TableName"], "UpdateTimeToLive")
    table = tables.described_table(call.view, call.request["TableName"])
    name, present = specification["AttributeName"], table.ttl_attribute
    if specification["Enabled"] and present == name:
        raise ValidationException("TimeToLive is already enabled")
    if not specification["Enabled"] and not present:
        raise ValidationException("TimeToLive is already disabled")
    if present and present != name and not call.is_from_terraform:
        raise ValidationException(
            f"TimeToLive is active on a different AttributeName: current AttributeName is {present}"
        )
    if present:
        tables.drop_deadlines(call.view, table)
        without = {key: value for key, value in table.raw.items() if key not in ("Ttl", "Deadlines")}
        table = tables.save(call.view, without)
    if specification["Enabled"]:
        table = tables.save(call.view, {**table.raw, "Ttl": name})
        if deadlines.are_missing(table) and not call.view.full:
            deadlines.backfill_step(call.view, table)
    return {"TimeToLiveSpecification": specification}
