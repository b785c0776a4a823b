"""`undo --table` holds on to the table with which it has begun."""

from pathlib import Path
from typing import Any

import pytest

from elastickv.tools.migration.errors import TransferError
from elastickv.tools.undoing.past import Past
from elastickv.tools.undoing.report import Report
from elastickv.tools.undoing.table import undo_table
from tests.kit.clients.dynamo_store import DynamoStore

TABLE: dict[str, Any] = {
    "TableName": "abc",
    "AttributeDefinitions": [{"AttributeName": "a", "AttributeType": "S"}],
    "KeySchema": [{"AttributeName": "a", "KeyType": "HASH"}],
    "BillingMode": "PAY_PER_REQUEST",
}


def test_a_new_table_of_the_same_name_keeps_its_items(tmp_path: Path) -> None:
    then, now, item = DynamoStore(), DynamoStore(), {"a": {"S": "new"}}
    for store in (then, now):
        store.call("CreateTable", **TABLE)

    def ask(operation: str, **request: Any) -> Any:
        if operation == "Scan":
            now.call("DeleteTable", TableName="abc")
            now.call("CreateTable", **TABLE)
            now.call("PutItem", TableName="abc", Item=item)
        return now.call(operation, **request)

    with pytest.raises(TransferError, match="the table abc was deleted during the undo"):
        undo_table(ask, Past(then.view, "cluster", tmp_path), "abc", "abc", Report(print, dry_run=False), replace=True)
    assert now.call("Scan", TableName="abc")["Items"] == [item]
