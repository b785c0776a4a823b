"""Refuses operations, and parameters of CreateTable and UpdateTable, for features that this server does not support. If
they were ignored, the table would lack features on which its users rely."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from elastickv.dynamodb_api.model.attributes import INVALID
from elastickv.dynamodb_api.model.errors import UnknownOperationException, ValidationException
from elastickv.dynamodb_api.model.kinds import Boolean, Kind, ListOf, String, Struct

_REPLICATION_MODE: Final = String(enum=("ENABLED", "DISABLED", "ENABLED_WITH_OVERRIDES"))
OF_CREATE_TABLE: Final[dict[str, Kind]] = {
    "ResourcePolicy": String(),
    "GlobalTableSourceArn": String(min=1, max=1024),
    "GlobalTableSettingsReplicationMode": _REPLICATION_MODE,
    "VectorIndexes": ListOf(Struct("VectorIndex")),
}
OF_UPDATE_TABLE: Final[dict[str, Kind]] = {
    "ReplicaUpdates": ListOf(Struct("ReplicationGroupUpdate")),
    "MultiRegionConsistency": String(enum=("EVENTUAL", "STRONG")),
    "GlobalTableWitnessUpdates": ListOf(Struct("GlobalTableWitnessGroupUpdate")),
    "GlobalTableSettingsReplicationMode": _REPLICATION_MODE,
    "DisassociationProtectionEnabled": Boolean(),
    "VectorIndexUpdates": ListOf(Struct("VectorIndexUpdate")),
}
_FEATURES: Final = {
    "ResourcePolicy": "resource policies",
    "VectorIndexes": "vector indexes",
    "VectorIndexUpdates": "vector indexes",
}
"""The feature of each parameter. All other parameters are for global tables."""

_OPERATIONS: Final = """
    CancelBulkOperation CreateGlobalTable DeleteResourcePolicy DescribeBulkOperation DescribeContributorInsights
    DescribeExport DescribeGlobalTable DescribeGlobalTableSettings DescribeImport DescribeTableReplicaAutoScaling
    DisableKinesisStreamingDestination EnableKinesisStreamingDestination ExportTableToPointInTime ImportTable
    ListBulkOperations ListContributorInsights ListExports ListGlobalTables ListImports PutResourcePolicy
    SearchVectors StartBulkPutItems UpdateContributorInsights UpdateGlobalTable UpdateGlobalTableSettings
    UpdateKinesisStreamingDestination UpdateTableReplicaAutoScaling
"""
"""Operations of AWS that this server does not have."""


def unknown_operation(target: str) -> UnknownOperationException:
    """Create the exception for a request with this X-Amz-Target. If AWS has the operation, there is a message, because
    many clients show nothing else."""
    service, _, name = target.partition(".")
    if service == "DynamoDB_20120810" and name in _OPERATIONS.split():
        return UnknownOperationException(f"This server does not support the operation {name}")
    return UnknownOperationException()


def check_unsupported(request: Mapping[str, Any]) -> None:
    """Refuse a request with unsupported parameters. The value DISABLED is accepted. `update_combinations` refuses
    requests that only have MultiRegionConsistency."""
    for member in (*OF_CREATE_TABLE, *OF_UPDATE_TABLE):
        value = request.get(member)
        if value is None or value == "DISABLED":
            continue
        if value == "ENABLED_WITH_OVERRIDES":
            raise ValidationException(
                f"Value '{value}' at '{member}' failed to satisfy constraint: "
                "Only ENABLED and DISABLED settings replication are supported for a Regional Table."
            )
        if member == "MultiRegionConsistency" and set(request) <= {"TableName", "AttributeDefinitions", member}:
            continue
        what = _FEATURES.get(member, "global tables")
        raise ValidationException(f"{INVALID}{member} cannot be specified: there are no {what}")
