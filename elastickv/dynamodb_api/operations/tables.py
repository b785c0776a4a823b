"""ListTables, DescribeTable, DeleteTable, and two operations that describe what tables cannot have.

A table is deleted at once, and its items are deleted in the background.
"""

from __future__ import annotations

from typing import Any, Final

from elastickv.dynamodb_api.model.errors import PolicyNotFoundException, ResourceInUseException, ValidationException
from elastickv.dynamodb_api.model.kinds import Integer, String, required
from elastickv.dynamodb_api.model.registry import ADMIN, READ, Call, Growth, operation, tables_in
from elastickv.dynamodb_api.model.shapes import ADMINISTERED_TABLE, NAME, TABLE_NAME, Shape
from elastickv.dynamodb_api.tables import backups, streams, tables
from elastickv.dynamodb_api.tables.arns import check_account, find_resource
from elastickv.dynamodb_api.tables.descriptions import describe
from elastickv.dynamodb_api.tables.tables import described_table
from elastickv.metadata import events

MAX_TABLES: Final = 100


@operation(
    "ListTables",
    permission=READ,
    shape=Shape(ExclusiveStartTableName=NAME, Limit=Integer(min=1, max=MAX_TABLES)),
    write=False,
)
def list_tables(call: Call) -> dict[str, Any]:
    """List the names of tables in alphabetical order."""
    limit = call.request.get("Limit", MAX_TABLES)
    found = tables.names(call.view, call.request.get("ExclusiveStartTableName", ""), limit + 1)
    response: dict[str, Any] = {"TableNames": found[:limit]}
    if len(found) > limit:
        response["LastEvaluatedTableName"] = found[limit - 1]
    return response


@operation(
    "DescribeTable", permission=READ, shape=Shape(parameters=("TableName",), TableName=ADMINISTERED_TABLE), write=False
)
def describe_table(call: Call) -> dict[str, Any]:
    """Return the keys, indexes, status and size of a table. Item counts and sizes are always up to date."""
    return {"Table": describe(call, described_table(call.view, call.request["TableName"]))}


@operation(
    "DeleteTable",
    permission=ADMIN,
    growth=Growth.NONE,
    shape=Shape(parameters=("TableName",), TableName=ADMINISTERED_TABLE),
    notes=("with point-in-time recovery, a backup of the type SYSTEM is kept for 35 days, as in AWS",),
)
def delete_table(call: Call) -> dict[str, Any]:
    """Delete a table with all its items. It does not exist any more when the response arrives."""
    check_account(call.request["TableName"], "DeleteTable")
    table = tables.described_table(call.view, call.request["TableName"])
    name = table.name
    if table.raw["DeletionProtectionEnabled"]:
        raise ValidationException(
            "Resource cannot be deleted as it is currently protected against deletion. "
            "Disable deletion protection first."
        )
    if any(index.status == "CREATING" for index in table.indexes.values()):
        raise ResourceInUseException(
            "Attempt to change a resource which is still in use: "
            "Cannot delete table while indexes are being created, updated, or deleted."
        )
    described = describe(call, table, status="DELETING")
    for member in ("AttributeDefinitions", "KeySchema", "LocalSecondaryIndexes", "GlobalSecondaryIndexes"):
        described.pop(member, None)
    if table.restoring:
        backups.end_restore(call.view, table)
    if table.versions is not None and table.versions.all:
        expires = call.now_ms / 1000 + backups.SYSTEM_BACKUP_SECONDS
        backups.create(call.view, table, f"{name}$DeletedTableBackup", backups.SYSTEM, expires=expires)
    tables.remove(call.view, table, keep_items=backups.exist(call.view, table))
    streams.close_stream(call.view, table)
    events.note(call.view, f"DeleteTable {name}", call.client, call.access_key.id if call.access_key else "")
    return {"TableDescription": described}


@operation(
    "GetResourcePolicy",
    permission=READ,
    authorize=tables_in("ResourceArn"),
    shape=Shape(ResourceArn=required(String(min=1, max=1283))),
    write=False,
    notes=("always reports that there is none, because policies are not supported",),
)
def get_resource_policy(call: Call) -> dict[str, Any]:
    """Return the policy of a table."""
    find_resource(call, "GetResourcePolicy")
    raise PolicyNotFoundException(
        f"Resource-based policy not found for the provided ResourceArn: {call.request['ResourceArn']}"
    )


@operation(
    "DescribeKinesisStreamingDestination",
    permission=READ,
    shape=Shape(parameters=("TableName",), TableName=TABLE_NAME),
    write=False,
    notes=("the list is always empty, because this is not supported",),
)
def describe_kinesis_streaming_destination(call: Call) -> dict[str, Any]:
    """List the Kinesis streams that receive the changes of a table."""
    table = tables.described_table(call.view, call.request["TableName"])
    return {"TableName": table.name, "KinesisDataStreamDestinations": []}
