"""The one form in which a table is stored, whatever requests have led to its state.

Earlier formats keep the members as the requests had them, and an upgrade rewrites no record. So code that reads a
record must not rely on this form.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from elastickv.dynamodb_api.tables.throughput import NO_CAPACITY, UNLIMITED, Record, implied_warm_throughput

DEFAULT_KEY: Final = "alias/aws/dynamodb"
_INDEXES: Final = ("LocalSecondaryIndexes", "GlobalSecondaryIndexes")


def normalized(record: Mapping[str, Any]) -> Record:
    """Return the record of a table without the members that say nothing, and with its sets in one order."""
    table = _with_plain_limits(record)
    for member in _INDEXES:
        if member in table:
            table[member] = [_index(index) for index in table[member]]
    keyed = [table, *(index for member in _INDEXES for index in table.get(member, ()))]
    used = [element["AttributeName"] for owner in keyed for element in owner["KeySchema"]]
    definitions = {definition["AttributeName"]: definition for definition in table["AttributeDefinitions"]}
    table["AttributeDefinitions"] = [definitions[name] for name in dict.fromkeys(used)]
    if "SSE" in table:
        key = table["SSE"].get("KMSMasterKeyId", DEFAULT_KEY)
        table["SSE"] = {"Enabled": True, "SSEType": "KMS", "KMSMasterKeyId": key}
    return table


def _index(record: Mapping[str, Any]) -> Record:
    index = _with_plain_limits(record)
    if index.get("ProvisionedThroughput") == NO_CAPACITY:
        del index["ProvisionedThroughput"]
    projection = index["Projection"]
    if "NonKeyAttributes" in projection:
        index["Projection"] = {**projection, "NonKeyAttributes": sorted(projection["NonKeyAttributes"])}
    return index


def _with_plain_limits(record: Mapping[str, Any]) -> Record:
    """Copy a table or index, with only those values of OnDemandThroughput and WarmThroughput that have an effect,
    or with UNLIMITED."""
    copy, implied = dict(record), implied_warm_throughput(record)
    limits = {name: value for name, value in record.get("OnDemandThroughput", {}).items() if value != -1}
    if not limits and record.get("OnDemandThroughput"):
        limits = dict(UNLIMITED)
    warm = {name: value for name, value in record.get("WarmThroughput", {}).items() if value > implied[name]}
    for member, values in (("OnDemandThroughput", limits), ("WarmThroughput", warm)):
        if values:
            copy[member] = values
        else:
            copy.pop(member, None)
    return copy
