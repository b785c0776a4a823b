"""The throughput of tables and indexes: ProvisionedThroughput, OnDemandThroughput and WarmThroughput.

WarmThroughput is the number of requests that a table or index can handle immediately. It has no effect here. Like AWS,
this returns the requested or initial values, and refuses values that are too low.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from elastickv.dynamodb_api.model.attributes import INVALID
from elastickv.dynamodb_api.model.errors import ValidationException

Record = dict[str, Any]

NO_CAPACITY: Final[Mapping[str, int]] = {"ReadCapacityUnits": 0, "WriteCapacityUnits": 0}
UNLIMITED: Final[Mapping[str, int]] = {"MaxReadRequestUnits": -1, "MaxWriteRequestUnits": -1}
"""The OnDemandThroughput that Terraform must read back after it has set it. Otherwise its plan is never empty."""


def provisioned_throughput_of(record: Mapping[str, Any]) -> Record:
    """Return ProvisionedThroughput from the record of a table or global index. An on-demand index need not have it."""
    return dict(record.get("ProvisionedThroughput", NO_CAPACITY))


def changed_throughput(before: Record, after: Record, what: str, now: float, *, switched: bool = False) -> Record:
    """Return the new ProvisionedThroughput, with the times of the last increase and decrease. `switched` is True if the
    billing mode has changed, too."""
    read, write = (after[units] - before[units] for units in ("ReadCapacityUnits", "WriteCapacityUnits"))
    if not read and not write and not switched:
        kind = what.removeprefix("the ") if what.startswith("the index") else what
        raise ValidationException(
            f"The provisioned throughput for {what} will not change. The requested value equals the current value. "
            f"Current ReadCapacityUnits provisioned for {kind}: {before['ReadCapacityUnits']}. "
            f"Requested ReadCapacityUnits: {after['ReadCapacityUnits']}. "
            f"Current WriteCapacityUnits provisioned for {kind}: {before['WriteCapacityUnits']}. "
            f"Requested WriteCapacityUnits: {after['WriteCapacityUnits']}. "
            "Refer to the Amazon DynamoDB Developer Guide for current limits and how to request higher limits."
        )
    changed = {**before, **after}
    if read > 0 or write > 0:
        changed["LastIncreaseDateTime"] = now
    if read < 0 or write < 0:
        changed["LastDecreaseDateTime"] = now
        changed["NumberOfDecreasesToday"] = before.get("NumberOfDecreasesToday", 0) + 1
    return changed


def merge_limits(record: Record, requested: Record, *, shows_unlimited: bool = False) -> None:
    """Apply the members of OnDemandThroughput and WarmThroughput. The value -1 removes a limit. With
    `shows_unlimited`, removing the last one leaves UNLIMITED."""
    for member in ("OnDemandThroughput", "WarmThroughput"):
        if requested.get(member):
            merged = {**record.get(member, {}), **requested[member]}
            record[member] = {name: value for name, value in merged.items() if value != -1}
            if not record[member]:
                del record[member]
    if shows_unlimited and requested.get("OnDemandThroughput"):
        record.setdefault("OnDemandThroughput", dict(UNLIMITED))


INITIAL: Final = {"ReadUnitsPerSecond": 12_000, "WriteUnitsPerSecond": 4_000}
"""The initial values with the billing mode PAY_PER_REQUEST."""
_UNITS: Final = {"ReadUnitsPerSecond": "ReadCapacityUnits", "WriteUnitsPerSecond": "WriteCapacityUnits"}
_SEE: Final = (
    "See: https://docs.aws.amazon.com/amazondynamodb/latest/developerguide/on-demand-capacity-mode.html"
    "#on-demand-capacity-mode-initial"
)


def implied_warm_throughput(record: Mapping[str, Any]) -> dict[str, int]:
    """Return the WarmThroughput that a table or index has through its billing mode and capacity alone."""
    provisioned = provisioned_throughput_of(record)
    return {member: provisioned[units] or INITIAL[member] for member, units in _UNITS.items()}


def warm_throughput_of(record: Mapping[str, Any]) -> dict[str, int]:
    """Return the present WarmThroughput from the record of a table or index."""
    requested = record.get("WarmThroughput", {})
    return {member: max(requested.get(member, 0), value) for member, value in implied_warm_throughput(record).items()}


def set_capacity(record: Record, provisioned: Mapping[str, Any]) -> None:
    """Replace ProvisionedThroughput in the record of a table or index, whose WarmThroughput never decreases."""
    record["WarmThroughput"] = warm_throughput_of(record)
    record["ProvisionedThroughput"] = dict(provisioned)


def check_new(requested: Mapping[str, int] | None, provisioned: Mapping[str, int] | None, what: str) -> None:
    """Check WarmThroughput for a new table or index. `what` is "table" or "index …". `provisioned` is None with the
    billing mode PAY_PER_REQUEST."""
    for member, value in (requested or {}).items():
        if provisioned is None:
            if value < INITIAL[member]:
                raise _too_low(member, what, f"initial throughput for OnDemand. {_SEE}")
        elif value < provisioned[_UNITS[member]]:
            raise _too_low(member, what, f"{_UNITS[member]} of ProvisionedThroughput")


def check_change(requested: Mapping[str, int] | None, record: Mapping[str, Any], what: str) -> None:
    """Check the new WarmThroughput of an existing table or index. The values cannot be decreased."""
    before = warm_throughput_of(record)
    for member, value in (requested or {}).items():
        if value < before[member]:
            raise _too_low(member, what, "current WarmThroughput, decreasing WarmThroughput is not supported")


def _too_low(member: str, what: str, floor: str) -> ValidationException:
    return ValidationException(f"{INVALID}Requested {member} for WarmThroughput for {what} is lower than {floor}")
