"""What clients may do with the access keys that are stored in the cluster."""

import time
from collections.abc import Callable, Iterator
from functools import partial
from typing import Any
from unittest.mock import Mock, patch

import pytest
from botocore.exceptions import ClientError

from elastickv.dynamodb_api.http.relaying import RelayService
from elastickv.dynamodb_api.http.signing import Credentials
from elastickv.dynamodb_api.model.errors import AccessDeniedException
from elastickv.dynamodb_api.model.registry import OPERATIONS, Call, no_table
from elastickv.errors import Fault, KvError
from elastickv.kv.views.view import View
from elastickv.metadata.access_keys import AccessKey, Permission, change, delete
from tests.kit.clients.dynamo_store import DynamoStore
from tests.kit.clusters.dynamo_node import DynamoNode, running_node
from tests.kit.compiled import IS_COMPILED
from tests.kit.fakes.clock import ManualClock
from tests.kit.fakes.store import FakeStore

ARN = "arn:aws:dynamodb:us-east-1:123456789012:table/secret"
TABLE = {"TableName": "secret"}
KEY = {"a": {"S": "x"}}
STREAM = f"{ARN}/stream/2026-12-24T00:00:00.000"
BACKUP = f"{ARN}/backup/01700000000000-00000000"
SCHEMA = {
    "KeySchema": [{"AttributeName": "a", "KeyType": "HASH"}],
    "AttributeDefinitions": [{"AttributeName": "a", "AttributeType": "S"}],
}
READ, WRITE, ADMIN = Permission
REQUESTS: dict[str, list[tuple[Permission, str, dict[str, Any]]]] = {
    "GetItem": [(READ, "GetItem", TABLE | {"Key": KEY}), (READ, "GetItem", {"TableName": ARN, "Key": KEY})],
    "PutItem": [(WRITE, "PutItem", TABLE | {"Item": KEY})],
    "UpdateItem": [(WRITE, "UpdateItem", TABLE | {"Key": KEY})],
    "DeleteItem": [(WRITE, "DeleteItem", TABLE | {"Key": KEY})],
    "Query": [
        (READ, "Query", TABLE | {"KeyConditionExpression": "a = :a", "ExpressionAttributeValues": {":a": {"S": "x"}}})
    ],
    "Scan": [(READ, "Scan", TABLE), (READ, "Scan", TABLE | {"IndexName": "index"})],
    "BatchGetItem": [(READ, "BatchGetItem", {"RequestItems": {"mine": {"Keys": [KEY]}, "secret": {"Keys": [KEY]}}})],
    "BatchWriteItem": [
        (
            WRITE,
            "BatchWriteItem",
            {"RequestItems": {name: [{"DeleteRequest": {"Key": KEY}}] for name in ("mine", "secret")}},
        )
    ],
    "TransactGetItems": [
        (READ, "GetItem", {"TransactItems": [{"Get": {"TableName": name, "Key": KEY}} for name in ("mine", "secret")]})
    ],
    "TransactWriteItems": [
        (permission, f"{kind}Item", {"TransactItems": [{kind: TABLE | members}]})
        for permission, kind, members in (
            (WRITE, "Put", {"Item": KEY}),
            (WRITE, "Delete", {"Key": KEY}),
            (WRITE, "Update", {"Key": KEY, "UpdateExpression": "SET b = a"}),
            (READ, "ConditionCheck", {"Key": KEY, "ConditionExpression": "attribute_exists(a)"}),
        )
    ],
    "ExecuteStatement": [
        (READ, "PartiQLSelect", {"Statement": "SELECT * FROM secret"}),
        (READ, "PartiQLSelect", {"Statement": 'SELECT * FROM "secret"."index"'}),
        (READ, "PartiQLSelect", {"Statement": f'SELECT * FROM "{ARN}"'}),
        (WRITE, "PartiQLInsert", {"Statement": "INSERT INTO secret VALUE {'a': 'x'}"}),
        (WRITE, "PartiQLUpdate", {"Statement": "UPDATE secret SET b = 1 WHERE a = 'x'"}),
        (WRITE, "PartiQLDelete", {"Statement": "DELETE FROM secret WHERE a = 'x'"}),
    ],
    "ExecuteTransaction": [
        (READ, "PartiQLSelect", {"TransactStatements": [{"Statement": "SELECT * FROM secret WHERE a = 'x'"}]}),
        (WRITE, "PartiQLInsert", {"TransactStatements": [{"Statement": "INSERT INTO secret VALUE {'a': 'x'}"}]}),
    ],
    "ListTables": [(READ, "ListTables", {})],
    "DescribeTable": [(READ, "DescribeTable", TABLE)],
    "CreateTable": [(ADMIN, "CreateTable", TABLE | SCHEMA | {"BillingMode": "PAY_PER_REQUEST"})],
    "UpdateTable": [(ADMIN, "UpdateTable", TABLE | {"DeletionProtectionEnabled": True})],
    "DeleteTable": [(ADMIN, "DeleteTable", TABLE)],
    "DescribeTimeToLive": [(READ, "DescribeTimeToLive", TABLE)],
    "UpdateTimeToLive": [
        (
            ADMIN,
            "UpdateTimeToLive",
            TABLE | {"TimeToLiveSpecification": {"AttributeName": "ttl", "Enabled": True}},
        )
    ],
    "TagResource": [(ADMIN, "TagResource", {"ResourceArn": ARN, "Tags": [{"Key": "k", "Value": "v"}]})],
    "UntagResource": [(ADMIN, "UntagResource", {"ResourceArn": ARN, "TagKeys": ["k"]})],
    "ListTagsOfResource": [(READ, "ListTagsOfResource", {"ResourceArn": ARN})],
    "GetResourcePolicy": [(READ, "GetResourcePolicy", {"ResourceArn": ARN})],
    "DescribeKinesisStreamingDestination": [(READ, "DescribeKinesisStreamingDestination", TABLE)],
    "CreateBackup": [(ADMIN, "CreateBackup", TABLE | {"BackupName": "backup"})],
    "DescribeBackup": [(READ, "DescribeBackup", {"BackupArn": BACKUP})],
    "DeleteBackup": [(ADMIN, "DeleteBackup", {"BackupArn": BACKUP})],
    "ListBackups": [(READ, "ListBackups", {}), (READ, "ListBackups", TABLE)],
    "RestoreTableFromBackup": [
        (ADMIN, "RestoreTableFromBackup", {"TargetTableName": "mine", "BackupArn": BACKUP}),
        (
            ADMIN,
            "RestoreTableFromBackup",
            {"TargetTableName": "secret", "BackupArn": BACKUP.replace("secret", "mine")},
        ),
    ],
    "RestoreTableToPointInTime": [
        (ADMIN, "RestoreTableToPointInTime", {"TargetTableName": "mine", "SourceTableName": "secret"}),
        (ADMIN, "RestoreTableToPointInTime", {"TargetTableName": "mine", "SourceTableArn": ARN}),
        (ADMIN, "RestoreTableToPointInTime", {"TargetTableName": "secret", "SourceTableName": "mine"}),
    ],
    "DescribeContinuousBackups": [(READ, "DescribeContinuousBackups", TABLE)],
    "UpdateContinuousBackups": [
        (
            ADMIN,
            "UpdateContinuousBackups",
            TABLE | {"PointInTimeRecoverySpecification": {"PointInTimeRecoveryEnabled": True}},
        )
    ],
    "ListStreams": [(READ, "ListStreams", {}), (READ, "ListStreams", TABLE)],
    "DescribeStream": [(READ, "DescribeStream", {"StreamArn": STREAM})],
    "GetShardIterator": [
        (
            READ,
            "GetShardIterator",
            {"StreamArn": STREAM, "ShardId": "shardId-00000000000000000000", "ShardIteratorType": "LATEST"},
        )
    ],
    "GetRecords": [(READ, "GetRecords", {"ShardIterator": f"{STREAM}|1|AAAA"})],
}
"""For each operation, requests that use the table `secret`, the permission for it, and the action in the message."""
OF_NO_TABLE = {"DescribeEndpoints", "DescribeLimits"}
IN_BATCH = {"BatchExecuteStatement"}
"""Each statement has an error of its own, see test_each_statement_of_a_batch_needs_its_own_permission."""


def test_every_operation_is_tested() -> None:
    names = {one.name: one for one in OPERATIONS.values()}
    assert set(names) == set(REQUESTS) | OF_NO_TABLE | IN_BATCH
    assert {name for name, one in names.items() if one.authorize is no_table} == OF_NO_TABLE


@pytest.mark.parametrize(
    ("name", "permission", "action", "request_"),
    [(name, *one) for name, several in REQUESTS.items() for one in several],
)
def test_a_request_needs_the_permission_for_each_table(
    name: str, permission: Permission, action: str, request_: dict[str, Any]
) -> None:
    operation = next(one for one in OPERATIONS.values() if one.name == name)
    view = DynamoStore().view

    def refusal(key: AccessKey) -> str:
        """Execute the request, and return why it is not authorized."""
        call = Call(view, operation.shape.accept(request_), None, key)
        try:
            operation.authorize(call, operation)
            view.run(lambda _: operation.body(call))
        except AccessDeniedException as error:
            return error.message
        except Exception:  # the table does not exist
            return ""
        return ""

    without = refusal(AccessKey("shop", "s", ADMIN, ("mine", "secret2", "arn*")))
    assert without.startswith(
        f"User: arn:aws:iam::123456789012:user/shop is not authorized to perform: dynamodb:{action} on resource: "
        f"arn:aws:dynamodb:us-east-1:123456789012:table/{'secret' if 'secret' in str(request_) else '*'}"
    )
    for given in Permission:
        assert bool(refusal(AccessKey("shop", "s", given, ("*",)))) is (given < permission), given


# ---- with a server --------------------------------------------------------------------------------------------------


@pytest.fixture
def node() -> Iterator[DynamoNode]:
    with running_node(store=FakeStore(ManualClock(wall_ms=int(time.time() * 1000)))) as node:
        node.client().create_table(TableName="shop-orders", BillingMode="PAY_PER_REQUEST", **SCHEMA)
        node.client().create_table(TableName="prices", BillingMode="PAY_PER_REQUEST", **SCHEMA)
        yield node


def set_key(node: DynamoNode, key_id: str, **options: Any) -> Any:
    """Create or change a key, and return a client that uses it."""
    done = node.run(lambda view: change(view, key_id, **options))
    return node.client(aws_access_key_id=key_id, aws_secret_access_key=done.after.secret)


def code(call: Any, **request: Any) -> str:
    with pytest.raises(ClientError) as caught:
        call(**request)
    return str(caught.value.response["Error"]["Code"])


def test_keys_are_changed_while_clients_use_them(node: DynamoNode) -> None:
    everybody = node.client()
    assert everybody.list_tables()["TableNames"] == ["prices", "shop-orders"]
    shop = set_key(node, "shop", tables=["shop-*"])
    assert code(everybody.list_tables) == "UnrecognizedClientException"
    get = partial(shop.get_item, TableName="shop-orders", Key=KEY)
    put = partial(shop.put_item, TableName="shop-orders", Item=KEY)
    assert "Item" not in get()
    assert code(put) == "AccessDeniedException"
    set_key(node, "shop", permission="write")
    put()
    assert get()["Item"] == KEY
    assert code(shop.put_item, TableName="prices", Item=KEY) == "AccessDeniedException"
    assert code(shop.get_item, TableName="prices", Key=KEY) == "AccessDeniedException"
    set_key(node, "shop", secret="other")
    assert code(get) == "InvalidSignatureException"
    shop = set_key(node, "shop", enabled=False)
    assert code(shop.get_item, TableName="shop-orders", Key=KEY) == "UnrecognizedClientException"
    set_key(node, "shop", enabled=True)
    assert shop.get_item(TableName="shop-orders", Key=KEY)["Item"] == KEY
    node.run(lambda view: delete(view, "shop"))
    assert code(shop.get_item, TableName="shop-orders", Key=KEY) == "UnrecognizedClientException"
    assert code(everybody.list_tables) == "UnrecognizedClientException", "not even without any key"


def test_each_statement_of_a_batch_needs_its_own_permission(node: DynamoNode) -> None:
    shop = set_key(node, "shop", tables=["shop-*"], permission="write")
    responses = shop.batch_execute_statement(
        Statements=[
            {"Statement": "INSERT INTO prices VALUE {'a': 'x'}"},
            {"Statement": "INSERT INTO \"shop-orders\" VALUE {'a': 'x'}"},
        ]
    )["Responses"]
    assert responses[0]["Error"]["Code"] == "AccessDenied"
    assert "dynamodb:PartiQLInsert on resource" in responses[0]["Error"]["Message"]
    assert responses[1] == {"TableName": "shop-orders"}


def test_a_revoked_key_of_the_file_permits_only_what_a_stored_key_does(node: DynamoNode) -> None:
    node.do(lambda: node.server.use_credentials({"shop": Credentials("s")}))
    node.do(lambda: node.server.use_revocations(frozenset({Credentials("s").mark("shop")})))
    shop = node.client(aws_access_key_id="shop", aws_secret_access_key="s")
    assert code(shop.list_tables) == code(node.client().list_tables) == "UnrecognizedClientException"
    set_key(node, "shop", secret="s", tables=["shop-*"])
    assert code(shop.list_tables) == "AccessDeniedException"


@pytest.mark.skipif(IS_COMPILED, reason="compiled code does not accept mocks")
@pytest.mark.parametrize(("signer", "head"), [(b"old", b"400 UnrecognizedClientException"), (b"new", b"")])
def test_a_leader_without_keys_refuses_a_revoked_key_of_a_follower(
    node: DynamoNode, signer: bytes, head: bytes
) -> None:
    context = node.server.context
    incoming = Mock(head=b"DynamoDB_20120810.ListTables\n\n/\nclient\n%b\n" % signer, body=b"{}")
    node.do(lambda: node.server.use_revocations(frozenset({b"old"})))
    node.do(lambda: RelayService(context.router, context.long_requests).execute(incoming))
    assert incoming.answer.call_args.args[0] == head


def test_a_key_of_the_file_may_do_everything(node: DynamoNode, caplog: pytest.LogCaptureFixture) -> None:
    node.do(lambda: node.server.use_credentials({"shop": Credentials("file"), "boss": Credentials("file")}))
    shop = set_key(node, "shop", secret="stored", tables=["shop-*"])
    assert code(shop.list_tables) == "InvalidSignatureException"
    assert "the clients of shop may do everything, because --dynamoCredentialsFile has these access keys" in caplog.text
    for name in ("shop", "boss"):
        of_file = node.client(aws_access_key_id=name, aws_secret_access_key="file")
        assert of_file.list_tables()["TableNames"] == ["prices", "shop-orders"]


def test_a_follower_learns_of_changes_before_it_answers(node: DynamoNode, monkeypatch: pytest.MonkeyPatch) -> None:
    """It may not have received them when a client uses a new or deleted key."""
    store = node.store
    changes: list[Callable[[View], object]] = []

    def read_locally(read: Callable[[bool], None]) -> None:
        """The follower receives the changes together with the leader's confirmation."""
        while changes:
            changes.pop(0)(store.view)
            store.settle()
        node.loop.call_soon(read, True)

    monkeypatch.setattr(store, "read_locally", read_locally)
    monkeypatch.setattr(store, "leader", forwarded := Mock(return_value=None))  # the relay would ask for it
    store.serving = False
    shop = node.client(aws_access_key_id="shop", aws_secret_access_key="s")
    changes.append(lambda view: change(view, "other"))
    assert code(shop.list_tables) == "UnrecognizedClientException", "signatures were not required before"
    changes.append(lambda view: change(view, "shop", secret="s"))
    assert shop.list_tables()["TableNames"] == ["prices", "shop-orders"]
    changes.append(lambda view: change(view, "shop", tables=["shop-*"]))
    assert code(shop.list_tables) == "AccessDeniedException"
    changes.append(lambda view: delete(view, "shop"))
    assert code(shop.get_item, TableName="shop-orders", Key=KEY) == "UnrecognizedClientException"
    assert not forwarded.called


def test_a_leader_refuses_a_key_only_after_it_has_confirmed_its_leadership(node: DynamoNode) -> None:
    """A newer leader may have created the key."""
    set_key(node, "other")

    def fail_soon(waiter):
        node.loop.call_soon(waiter.fail, ticket, KvError(Fault.NO_QUORUM))

    ticket = Mock(wait=fail_soon)
    shop = node.client(aws_access_key_id="shop", aws_secret_access_key="s")
    with patch.object(node.store, "settle", lambda: ticket):
        assert code(shop.list_tables) == "InternalServerError"
    assert code(shop.list_tables) == "UnrecognizedClientException"


def test_errors_do_not_contain_secrets(node: DynamoNode) -> None:
    set_key(node, "shop", secret="planted")
    wrong = node.client(aws_access_key_id="shop", aws_secret_access_key="guess")
    with pytest.raises(ClientError) as caught:
        wrong.list_tables()
    assert "planted" not in str(caught.value.response)


@pytest.mark.parametrize("region", ["table/shop-orders/", "table/shop-orders|"])
def test_the_region_of_an_arn_cannot_name_the_table(node: DynamoNode, region: str) -> None:
    backup = node.client().create_backup(TableName="prices", BackupName="backup")["BackupDetails"]["BackupArn"]
    arn = f"arn:aws:dynamodb:{region}:123456789012:table/prices"
    shop = set_key(node, "shop", tables=["shop-*"], permission="admin")
    assert code(shop.delete_backup, BackupArn=arn + backup.partition("prices")[2]) == "AccessDeniedException"
    assert code(shop.list_tags_of_resource, ResourceArn=arn) == "AccessDeniedException"
    assert code(shop.scan, TableName=arn) == "AccessDeniedException"
    stream = f"{arn}/stream/2026-12-24T00:00:00.000"
    for name, request in (
        ("DescribeStream", {"StreamArn": stream}),
        ("GetRecords", {"ShardIterator": f"{stream}|1|A"}),
    ):
        operation = next(one for one in OPERATIONS.values() if one.name == name)
        call = Call(DynamoStore().view, request, None, AccessKey("shop", "s", READ, ("shop-*",)))
        with pytest.raises(AccessDeniedException):
            operation.authorize(call, operation)


def test_a_new_table_gets_the_name_in_its_arn(node: DynamoNode) -> None:
    """This is the name for which the client has the permission."""
    client = node.client()
    client.create_table(TableName=ARN, BillingMode="PAY_PER_REQUEST", **SCHEMA)
    backup = client.create_backup(TableName="prices", BackupName="backup")["BackupDetails"]["BackupArn"]
    client.restore_table_from_backup(TargetTableName=f"{ARN}2", BackupArn=backup)
    assert client.list_tables()["TableNames"] == ["prices", "secret", "secret2", "shop-orders"]
    assert (
        code(client.create_table, TableName=f"{ARN}!", BillingMode="PAY_PER_REQUEST", **SCHEMA) == "ValidationException"
    )
