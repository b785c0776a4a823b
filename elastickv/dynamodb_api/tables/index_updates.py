"""Creates, updates and deletes global indexes for UpdateTable (GlobalSecondaryIndexUpdates)."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

from elastickv.dynamodb_api.model.attributes import INVALID
from elastickv.dynamodb_api.model.errors import (
    LimitExceededException,
    ResourceInUseException,
    ResourceNotFoundException,
    ValidationException,
)
from elastickv.dynamodb_api.model.registry import Call
from elastickv.dynamodb_api.tables import table_rules, tables
from elastickv.dynamodb_api.tables.descriptions import describe_index
from elastickv.dynamodb_api.tables.tables import Table
from elastickv.dynamodb_api.tables.throughput import (
    Record,
    changed_throughput,
    check_change,
    check_new,
    merge_limits,
    provisioned_throughput_of,
    set_capacity,
)

ONE_AT_A_TIME: Final = (
    "Subscriber limit exceeded: Only 1 online index can be created or deleted simultaneously per table"
)


def check_no_backfill(table: Table, request: Record) -> None:
    """While an index is being filled, refuse to create or delete another one. The index itself may be deleted."""
    filling = [existing.name for existing in table.indexes.values() if existing.status != "ACTIVE"]
    if not filling:
        return
    for update in request.get("GlobalSecondaryIndexUpdates", ()):
        ((action, index),) = update.items()
        if action == "Update":
            if index["IndexName"] in filling:
                raise ResourceInUseException(
                    "Attempt to change a resource which is still in use: Index is being created. "
                    f"Table: {table.name} Index: {index['IndexName']}"
                )
        elif action == "Create" or index["IndexName"] not in filling:
            raise LimitExceededException(ONE_AT_A_TIME)


def describe_deleted(call: Call, table: Table) -> list[tuple[int, Record]]:
    """Return (position among the global indexes, description) for each index that the request deletes."""
    deleted = [
        update["Delete"]["IndexName"]
        for update in call.request.get("GlobalSecondaryIndexUpdates", ())
        if "Delete" in update
    ]
    global_indexes = [index for index in table.indexes.values() if not index.local]
    return [
        (position, describe_index(call, table, index, status="DELETING"))
        for position, index in enumerate(global_indexes)
        if index.name in deleted
    ]


def add_deleted(described: Record, deleted: list[tuple[int, Record]]) -> None:
    """Add the deleted indexes to the response, which still has them in AWS."""
    for position, index in deleted:
        described.setdefault("GlobalSecondaryIndexes", []).insert(position, index)


def change_index(call: Call, table: Table, record: Record, update: Record) -> None:
    """Apply one element of GlobalSecondaryIndexUpdates to the record of the table."""
    ((action, requested),) = update.items()
    name = requested["IndexName"]
    present = table.indexes.get(name)
    indexes = record.get("GlobalSecondaryIndexes", [])
    if action == "Create":
        if present is not None:
            raise ValidationException("Attempting to create an index which already exists")
        _create(call, record, requested)
        return
    if present is None:
        raise ResourceNotFoundException(f"Requested resource not found: Index {name} for table {table.name}")
    if present.local:
        raise ValidationException(f"Cannot {action.lower()} an index that is not a GlobalSecondaryIndex: {name}")
    if action == "Delete":
        remaining = [index for index in indexes if index["IndexName"] != name]
        record["GlobalSecondaryIndexes"] = remaining
        if not remaining:
            del record["GlobalSecondaryIndexes"]
        record["AttributeDefinitions"] = used_definitions(record)
        tables.drop(call.view, present.id)
        return
    (index_record,) = (index for index in indexes if index["IndexName"] == name)
    pay_per_request = record["BillingMode"] == "PAY_PER_REQUEST"
    limits = requested.get("OnDemandThroughput") or requested.get("WarmThroughput")
    if pay_per_request and ("ProvisionedThroughput" in requested or not limits):
        raise ValidationException(
            f"{INVALID}The only Updates for index: {name} when TableThroughputMode is PAY_PER_REQUEST can be to "
            "OnDemandThroughput, WarmThroughput"
        )
    if "ProvisionedThroughput" in requested:
        table_rules.check_throughput(requested["ProvisionedThroughput"])
        changed = changed_throughput(
            provisioned_throughput_of(index_record),
            requested["ProvisionedThroughput"],
            f"the index {name}",
            call.now_ms / 1000,
            switched=table.raw["BillingMode"] == "PAY_PER_REQUEST",
        )
        set_capacity(index_record, changed)
    table_rules.check_on_demand(requested.get("OnDemandThroughput"), pay_per_request, name)
    check_change(requested.get("WarmThroughput"), index_record, f"index {name}")
    merge_limits(index_record, requested, shows_unlimited=call.is_from_terraform)


def _create(call: Call, record: Record, requested: Record) -> None:
    name = requested["IndexName"]
    given = call.request.get("AttributeDefinitions")
    known = {existing["AttributeName"]: existing["AttributeType"] for existing in record["AttributeDefinitions"]}
    if given is None:
        raise ValidationException(f"{INVALID}AttributeDefinitions is not specified for index: {name}")
    _check_types(
        record, requested["KeySchema"], {added["AttributeName"]: added["AttributeType"] for added in given}, known
    )
    for definition in given:
        known.setdefault(definition["AttributeName"], definition["AttributeType"])  # existing definitions do not change
    table_rules.check_global_key_schema(
        requested["KeySchema"], table_rules.names(given)
    )  # the request must have the definitions of all keys
    table_rules.check_projection(requested["Projection"])
    pay_per_request = record["BillingMode"] == "PAY_PER_REQUEST"
    throughput = requested.get("ProvisionedThroughput")
    if pay_per_request and throughput is not None:
        raise ValidationException(
            f"{INVALID}Neither ReadCapacityUnits nor WriteCapacityUnits can be specified for index: {name} when "
            "BillingMode is PAY_PER_REQUEST"
        )
    if not pay_per_request and throughput is None:
        raise ValidationException(
            f"{INVALID}Both ReadCapacityUnits and WriteCapacityUnits must be specified for index: {name}"
        )
    if throughput is not None:
        table_rules.check_throughput(throughput)
    table_rules.check_on_demand(requested.get("OnDemandThroughput"), pay_per_request, name)
    check_new(requested.get("WarmThroughput"), throughput, f"index {name}")
    created = {**requested, "Id": tables.fresh_id(call.view), "IndexStatus": "CREATING"}
    merge_limits(created, requested, shows_unlimited=call.is_from_terraform)
    indexes = [*record.get("GlobalSecondaryIndexes", ()), created]
    if len(indexes) > table_rules.MAX_GLOBAL:
        raise LimitExceededException(
            "Subscriber limit exceeded: Number of global secondary indexes exceeds per-table limit of "
            f"{table_rules.MAX_GLOBAL}"
        )
    table_rules.check_projected([*record.get("LocalSecondaryIndexes", ()), *indexes])
    record["GlobalSecondaryIndexes"] = indexes
    record["AttributeDefinitions"] = [
        {"AttributeName": attribute, "AttributeType": kind} for attribute, kind in known.items()
    ]
    record["AttributeDefinitions"] = used_definitions(record)


def _check_types(
    record: Record, schema: Sequence[Mapping[str, str]], given: Mapping[str, str], known: Mapping[str, str]
) -> None:
    """Check that the keys of a new index have the same types as in existing definitions."""
    if all(known.get(name, given.get(name)) == given.get(name, known.get(name)) for name in table_rules.names(schema)):
        return

    def shown(schema: Sequence[Mapping[str, str]], types: Mapping[str, str]) -> str:
        keys = [
            f"{element['AttributeName']}:{types.get(element['AttributeName'])}:{element['KeyType']}"
            for element in schema
        ]
        return f"Schema:[{', '.join(f'SchemaElement: key{{{key}}}' for key in keys)}]"

    raise ValidationException(
        f"{INVALID}Attributes cannot be redefined. Please check that your attribute has the same type as previously "
        f"defined. Existing schema: {shown(record['KeySchema'], known)} New schema: {shown(schema, given)}"
    )


def used_definitions(record: Mapping[str, Any]) -> list[dict[str, str]]:
    """Return the attribute definitions that the table and its indexes use."""
    keyed = [record, *record.get("LocalSecondaryIndexes", ()), *record.get("GlobalSecondaryIndexes", ())]
    used = {name for owner in keyed for name in table_rules.names(owner["KeySchema"])}
    return [definition for definition in record["AttributeDefinitions"] if definition["AttributeName"] in used]
