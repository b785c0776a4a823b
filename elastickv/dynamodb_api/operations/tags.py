"""TagResource, UntagResource and ListTagsOfResource."""

from __future__ import annotations

from typing import Any

from elastickv.dynamodb_api.model.errors import ValidationException
from elastickv.dynamodb_api.model.kinds import ListOf, String, required
from elastickv.dynamodb_api.model.registry import ADMIN, READ, Call, operation, tables_in
from elastickv.dynamodb_api.model.shapes import Shape
from elastickv.dynamodb_api.tables import tables
from elastickv.dynamodb_api.tables.arns import table_of_resource_arn
from elastickv.dynamodb_api.tables.table_rules import TAGS, merged_tags


@operation(
    "TagResource",
    permission=ADMIN,
    authorize=tables_in("ResourceArn"),
    shape=Shape(ResourceArn=required(String(min=1, max=1283)), Tags=required(TAGS)),
)
def tag_resource(call: Call) -> None:
    """Add tags to a table, or change their values."""
    tags = call.request["Tags"]
    table = table_of_resource_arn(call, "TagResource")
    if not tags:
        raise ValidationException("Atleast one Tag needs to be provided as Input.")
    tables.save(call.view, {**table.raw, "Tags": merged_tags(table.raw["Tags"], tags)})


@operation(
    "UntagResource",
    permission=ADMIN,
    authorize=tables_in("ResourceArn"),
    shape=Shape(ResourceArn=required(String(min=1, max=1283)), TagKeys=required(ListOf(String()))),
)
def untag_resource(call: Call) -> None:
    """Remove tags from a table. Tags that do not exist are ignored."""
    keys = call.request["TagKeys"]
    table = table_of_resource_arn(call, "UntagResource")
    if not keys:
        raise ValidationException("Atleast one Tag Key needs to be provided as Input.")
    for key in keys:
        if not 1 <= len(key) <= 128:
            raise ValidationException(f"The Tag Key provided is invalid, Key: {key}")
    remaining = {key: value for key, value in table.raw["Tags"].items() if key not in keys}
    tables.save(call.view, {**table.raw, "Tags": remaining})


@operation(
    "ListTagsOfResource",
    permission=READ,
    authorize=tables_in("ResourceArn"),
    shape=Shape(ResourceArn=required(String(min=1, max=1283)), NextToken=String()),
    write=False,
)
def list_tags_of_resource(call: Call) -> dict[str, Any]:
    """List the tags of a table. All of them are on one page."""
    tags = table_of_resource_arn(call, "ListTagsOfResource").raw["Tags"]
    return {"Tags": [{"Key": key, "Value": value} for key, value in tags.items()]}
