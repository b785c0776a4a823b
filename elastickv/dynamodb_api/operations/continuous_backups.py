"""DescribeContinuousBackups and UpdateContinuousBackups, which enable point-in-time recovery."""

from __future__ import annotations

from typing import Any, Final

from elastickv.dynamodb_api.model.errors import ContinuousBackupsUnavailableException, ValidationException
from elastickv.dynamodb_api.model.kinds import Boolean, Integer, Struct, required
from elastickv.dynamodb_api.model.registry import ADMIN, READ, Call, Growth, operation
from elastickv.dynamodb_api.model.shapes import ADMINISTERED_TABLE, Shape
from elastickv.dynamodb_api.operations.backups import table_to_back_up
from elastickv.dynamodb_api.tables import backups
from elastickv.dynamodb_api.tables.arns import check_account
from elastickv.dynamodb_api.tables.tables import Table

MAX_DAYS: Final = 35


def _describe(call: Call, table: Table) -> dict[str, Any]:
    recovery: dict[str, Any] = {"PointInTimeRecoveryStatus": "DISABLED"}
    if table.versions is not None and table.versions.all:
        recovery = {
            "PointInTimeRecoveryStatus": "ENABLED",
            "RecoveryPeriodInDays": table.raw["Versions"]["Days"],
            "EarliestRestorableDateTime": backups.first_restorable_ms(call.view, table) / 1000,
            "LatestRestorableDateTime": call.now_ms / 1000,
        }
    return {
        "ContinuousBackupsDescription": {
            "ContinuousBackupsStatus": "ENABLED",
            "PointInTimeRecoveryDescription": recovery,
        }
    }


@operation(
    "DescribeContinuousBackups",
    permission=READ,
    shape=Shape(parameters=("TableName",), TableName=ADMINISTERED_TABLE),
    write=False,
)
def describe_continuous_backups(call: Call) -> dict[str, Any]:
    """Return whether point-in-time recovery is enabled, and to which times the table can be restored."""
    return _describe(call, table_to_back_up(call, call.request["TableName"]))


@operation(
    "UpdateContinuousBackups",
    permission=ADMIN,
    growth=Growth.CHECKED_IN_BODY,
    shape=Shape(
        parameters=("TableName",),
        TableName=ADMINISTERED_TABLE,
        PointInTimeRecoverySpecification=required(
            Struct(
                "PointInTimeRecoverySpecification",
                PointInTimeRecoveryEnabled=required(Boolean()),
                RecoveryPeriodInDays=Integer(min=1, max=MAX_DAYS),
            )
        ),
    ),
)
def update_continuous_backups(call: Call) -> dict[str, Any]:
    """Enable or disable point-in-time recovery."""
    specification = call.request["PointInTimeRecoverySpecification"]
    enabled = specification["PointInTimeRecoveryEnabled"]
    if not enabled and "RecoveryPeriodInDays" in specification:
        raise ValidationException(
            "Invalid Request: Cannot specify RecoveryPeriodInDays when disabling point-in-time recovery."
        )
    check_account(call.request["TableName"], "UpdateContinuousBackups")
    table = table_to_back_up(call, call.request["TableName"])
    if not enabled:
        return _describe(call, backups.keep_only_backups(call.view, table))
    if table.restoring:
        # Terraform and CloudFormation repeat the request after this exception.
        raise ContinuousBackupsUnavailableException(
            f"Backups are being enabled for the table: {table.name}. Please retry later"
        )
    days = specification.get("RecoveryPeriodInDays", MAX_DAYS)
    return _describe(call, backups.keep_all_versions(call.view, table, days))
