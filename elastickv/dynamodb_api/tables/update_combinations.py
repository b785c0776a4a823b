"""Checks which changes a request of UpdateTable may combine. Like AWS, it allows most changes only separately."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from elastickv.dynamodb_api.model.attributes import INVALID
from elastickv.dynamodb_api.model.errors import ValidationException

_NO_CHANGE: Final = (
    "At least one of ProvisionedThroughput, BillingMode, UpdateStreamEnabled, GlobalSecondaryIndexUpdates, "
    "SSESpecification, ReplicaUpdates, MultiAccountReplicaReady, ReplicaTransitRoleArn, MultiRegionConsistency, "
    "DeletionProtectionEnabled, OnDemandThroughput, WarmThroughput or TableClass is required"
)
_CONSISTENCY: Final = "MultiRegionConsistency"
_NOT_A_CHANGE: Final = frozenset(("TableName", "AttributeDefinitions"))
_NOTHING_WHEN_EMPTY: Final = frozenset(("OnDemandThroughput", "WarmThroughput"))
_ALONE: Final = {
    "SSESpecification": "Server-Side Encryption modification",
    "DeletionProtectionEnabled": "DeletionProtection modification",
    "TableClass": "TableClass modification",
    "WarmThroughput": "WarmThroughput",
}


def check_combination(request: Mapping[str, Any], *, may_combine: bool = False) -> None:
    """With `may_combine`, only a request without any change is refused."""
    requested = {
        member
        for member, value in request.items()
        if member not in _NOT_A_CHANGE and not (member in _NOTHING_WHEN_EMPTY and not value)
    }
    if request.get("GlobalSecondaryIndexUpdates") == []:
        if requested != {"GlobalSecondaryIndexUpdates"}:
            raise ValidationException(f"{INVALID}List of GlobalSecondaryIndexUpdates is empty")
        requested = set()
    if not requested - {_CONSISTENCY}:
        # If the request only has MultiRegionConsistency, the message does not list it.
        raise ValidationException(_NO_CHANGE.replace(f" {_CONSISTENCY},", "") if requested else _NO_CHANGE)
    if len(requested) == 1 or may_combine:
        return
    if "WarmThroughput" in requested and any(
        "Create" in update for update in request.get("GlobalSecondaryIndexUpdates", ())
    ):
        raise ValidationException(
            f"{INVALID}Create global secondary index cannot be specified when updating WarmThroughput"
        )
    for member, what in _ALONE.items():
        if member in requested:
            raise ValidationException(f"{INVALID}{what} must be the only operation in the request")
    if "OnDemandThroughput" in requested and requested != {"OnDemandThroughput", "BillingMode"}:
        raise ValidationException(
            f"{INVALID}OnDemandThroughput can only be combined with BillingMode in an UpdateTable request"
        )
