"""Parts of CreateTable requests."""

from __future__ import annotations

from typing import Any


def definitions(*names: str) -> list[dict[str, str]]:
    return [{"AttributeName": name, "AttributeType": "S"} for name in names]


def keys(*names: str) -> list[dict[str, str]]:
    return [
        {"AttributeName": name, "KeyType": kind}
        for name, kind in zip(names, ("HASH", *["RANGE"] * len(names)), strict=False)
    ]


def index(name: str, *names: str, **more: Any) -> dict[str, Any]:
    return {"IndexName": name, "KeySchema": keys(*names), "Projection": {"ProjectionType": "ALL"}, **more}


UNITS = {"ReadCapacityUnits": 5, "WriteCapacityUnits": 6}
PLAIN: dict[str, Any] = {
    "TableName": "abc",
    "AttributeDefinitions": definitions("a"),
    "KeySchema": keys("a"),
    "BillingMode": "PAY_PER_REQUEST",
}
PROVISIONED = {key: value for key, value in PLAIN.items() if key != "BillingMode"} | {"ProvisionedThroughput": UNITS}
INVALID = "One or more parameter values were invalid: "
