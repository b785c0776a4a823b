"""Amazon resource names. There is one account, and all regions have the same tables."""

from __future__ import annotations

import re
from typing import Any, Final

from elastickv.dynamodb_api.model.attributes import INVALID
from elastickv.dynamodb_api.model.errors import AccessDeniedException, ResourceNotFoundException, ValidationException
from elastickv.dynamodb_api.model.registry import ACCOUNT, Call
from elastickv.dynamodb_api.tables.streams import Stream, find_stream
from elastickv.dynamodb_api.tables.tables import Table, find

_RESOURCE_ARN: Final = re.compile(
    r"arn:aws[a-z-]*:dynamodb:[^:]+:\d+:table/([a-zA-Z0-9_.-]{3,255})(?:/stream/([0-9T:.-]{1,64}))?"
)
_PART_ARN: Final = re.compile(r"arn:aws[a-z-]*:dynamodb:[^:]+:\d+:table/[^/]+/(index|backup)/.*")


def table_arn(region: str, name: str) -> str:
    return f"arn:aws:dynamodb:{region}:{ACCOUNT}:table/{name}"


def index_arn(region: str, name: str, index: str) -> str:
    return f"{table_arn(region, name)}/index/{index}"


def stream_arn(region: str, name: str, label: str) -> str:
    return f"{table_arn(region, name)}/stream/{label}"


def backup_arn(region: str, name: str, backup: str) -> str:
    return f"{table_arn(region, name)}/backup/{backup}"


def check_account(name: str, operation: str) -> None:
    """Refuse the ARN of another account, for an operation that can destroy more than single items.

    Other operations accept it, because applications that come from AWS have their own account in their ARNs.
    """
    fields = name.split(":", 5)
    # Terraform leaves the account empty when it may not ask AWS for it.
    if name.startswith("arn:") and len(fields) == 6 and fields[4] not in (ACCOUNT, ""):
        raise AccessDeniedException(
            f"User: arn:aws:iam::{ACCOUNT}:root is not authorized to perform: dynamodb:{operation} on resource: {name}"
        )


def find_resource(call: Call, operation: str) -> Table | Stream:
    """Return the table or stream of the parameter ResourceArn."""
    arn: Any = call.request.get("ResourceArn")
    if arn is None:
        raise ValidationException("Invalid TableArn")
    if not arn.startswith("arn:"):
        raise ValidationException(f"{INVALID}ARNs must start with 'arn:': {arn}")
    part = _PART_ARN.fullmatch(arn)
    if part is not None:
        raise ValidationException(
            f"{INVALID}Invalid resource arn provided, only table or stream is accepted. Provided resource arn: {arn}"
            if part[1] == "index"
            else f"{INVALID}Provided Arn is not a DynamoDB resource arn: {arn}"
        )
    parts = _RESOURCE_ARN.fullmatch(arn)
    if parts is None:
        raise ValidationException(f"Invalid TableArn: Invalid ResourceArn provided as input {arn}")
    check_account(arn, operation)
    resource = find_stream(call.view, parts[1], parts[2]) if parts[2] else find(call.view, parts[1])
    if resource is None:
        raise ResourceNotFoundException(f"Requested resource not found: ResourcArn: {arn} not found")
    return resource
