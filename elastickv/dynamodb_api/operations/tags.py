"""TagResource, UntagResource and ListTagsOfResource."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from elastickv.dynamodb_api.model.errors import ValidationException
from elastickv.dynamodb_api.model.kinds import ListOf, String, required
from elastickv.dynamodb_api.model.registry import ADMIN, READ, Call, Growth, operation, tables_in
from elastickv.dynamodb_api.model.shapes import Shape
from elastickv.dynamodb_api.tables import streams, tables
from elastickv.dynamodb_api.tables.arns import find_resource
from elastickv.dynamodb_api.tables.table_rules import TAGS, merged_tags


@operation(
    "TagResource",
    permission=ADMIN,
    growth=Growth.ADDS,
    authorize=tables_in("ResourceArn"),
    shape=Shape(ResourceArn=required(String(min=1, max=1283)), Tags=required(TAGS)),
)
def tag_resource(call: Call) -> None:
    """Add tags to a table or stream, or change their values."""
    tags = call.request["Tags"]
    resource = find_resource(call, "TagResource")
    if not tags:
        raise ValidationException("Atleast one Tag needs to be provided as Input.")
    _save(call, resource, merged_tags(_tags(resource), tags))


@operation(
    "UntagResource",
    permission=ADMIN,
    growth=Growth.NONE,
    authorize=tables_in("ResourceArn"),
    shape=Shape(ResourceArn=required(String(min=1, max=1283)), TagKeys=required(ListOf(String()))),
)
def untag_resource(call: Call) -> None:
    """Remove tags from a table or stream. Tags that do not exist are ignored."""
    keys = call.request["TagKeys"]
    resource = find_resource(call, "UntagResource")
    if not keys:
        raise ValidationException("Atleast one Tag Key needs to be provided as Input.")
    for key in keys:
        if not 1 <= len(key) <= 128:
            raise ValidationException(f"The Tag Key provided is invalid, Key: {key}")
    _save(call, resource, {key: value for key, value in _tags(resource).items() if key not in keys})


@operation(
    "ListTagsOfResource",
    permission=READ,
    authorize=tables_in("ResourceArn"),
    shape=Shape(ResourceArn=required(String(min=1, max=1283)), NextToken=String()),
    write=False,
)
def list_tags_of_resource(call: Call) -> dict[str, Any]:
    """List the tags of a table or stream. All of them are on one page."""
    tags = _tags(find_resource(call, "ListTagsOfResource"))
    return {"Tags": [{"Key": key, "Value": value} for key, value in tags.items()]}


def _tags(resource: tables.Table | streams.Stream) -> dict[str, str]:
    return (resource.raw["Tags"] if isinstance(resource, tables.Table) else resource.tags) or {}


def _save(call: Call, resource: tables.Table | streams.Stream, tags: dict[str, str]) -> None:
    if isinstance(resource, tables.Table):
        tables.save(call.view, {**resource.raw, "Tags": tags})
    else:
        streams.save(call.view, replace(resource, tags=tags))
