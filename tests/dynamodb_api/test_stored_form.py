"""One state of a table has one stored form, and tables in the forms of earlier releases behave like it."""

from typing import Any, NamedTuple

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from elastickv.dynamodb_api.tables import tables
from tests.dynamodb_api import old_records
from tests.dynamodb_api.definitions import UNITS, definitions, index, keys
from tests.kit.clients.dynamo_store import DynamoStore
from tests.kit.soak import in_soak

LIMITS = ("MaxReadRequestUnits", "MaxWriteRequestUnits")
HISTORY = {
    *("Id", "TableId", "TableName", "Versions"),
    *("Restore", "OnDemandSince", "LastIncreaseDateTime", "LastDecreaseDateTime", "NumberOfDecreasesToday"),
}
"""The identities, and the history that DescribeTable reports as AWS does."""


class State(NamedTuple):
    capacity: int
    """0 for the billing mode PAY_PER_REQUEST. The table and its indexes have the same throughput."""
    limits: tuple[int, int]
    indexes: frozenset[str]
    encryption: dict[str, Any] | None

    def throughput(self, *, with_removed: bool) -> dict[str, Any]:
        if self.capacity:
            return {"ProvisionedThroughput": dict.fromkeys(UNITS, self.capacity)}
        limits = zip(LIMITS, self.limits, strict=True)
        return {"OnDemandThroughput": {name: value for name, value in limits if with_removed or value != -1}}

    @property
    def billing(self) -> dict[str, str]:
        return {"BillingMode": "PROVISIONED" if self.capacity else "PAY_PER_REQUEST"}


DEFAULT_KEYS = [
    {"Enabled": True},
    {"Enabled": True, "SSEType": "KMS"},
    {"Enabled": True, "SSEType": "KMS", "KMSMasterKeyId": "alias/aws/dynamodb"},
]
UNLIMITED = State(0, (-1, -1), frozenset("b"), None)
STATES = st.builds(
    State,
    st.sampled_from([0, 0, 5, 20_000]),
    st.tuples(*[st.sampled_from([-1, 7])] * 2),
    st.frozensets(st.sampled_from("bc")),
    st.sampled_from([None, *DEFAULT_KEYS]),
)
OLD_STATES = [
    UNLIMITED,
    State(5, (-1, -1), frozenset("bc"), DEFAULT_KEYS[0]),
    State(0, (7, -1), frozenset("c"), DEFAULT_KEYS[1]),
    State(20_000, (-1, -1), frozenset("b"), DEFAULT_KEYS[2]),
    State(0, (7, 7), frozenset(), None),
]
"""old_records.txt has a table for each change between two of these states."""


def definition(key: str, projected: str, state: State, *, with_removed: bool) -> dict[str, Any]:
    projection = {"ProjectionType": "INCLUDE", "NonKeyAttributes": list(projected)}
    return index(f"by-{key}", key, Projection=projection, **state.throughput(with_removed=with_removed))


def create(store: DynamoStore, name: str, state: State, warm: dict[str, Any]) -> None:
    """`warm` has the WarmThroughput of the table and its indexes, by their names and in the order of their creation."""
    request = state.billing | state.throughput(with_removed=False)
    request |= {"AttributeDefinitions": definitions(*sorted(state.indexes, reverse=True), "a"), "KeySchema": keys("a")}
    if state.indexes:
        request["GlobalSecondaryIndexes"] = [
            definition(key, "xy", state, with_removed=False) | {"WarmThroughput": warm.get(f"by-{key}", {})}
            for key in [owner.removeprefix("by-") for owner in warm if owner] or sorted(state.indexes)
        ]
    encryption = {"Enabled": state.encryption is not None}
    store.call("CreateTable", TableName=name, WarmThroughput=warm.get("", {}), SSESpecification=encryption, **request)


def change(store: DynamoStore, name: str, old: State, new: State) -> None:
    """Send the requests in the same order as Terraform."""

    def update(*updates: dict[str, Any], **request: Any) -> None:
        store.call("UpdateTable", TableName=name, GlobalSecondaryIndexUpdates=list(updates) or None, **request)

    for key in old.indexes - new.indexes:
        update({"Delete": {"IndexName": f"by-{key}"}})
    throughput = new.throughput(with_removed=True)
    kept = [{"Update": {"IndexName": f"by-{key}", **throughput}} for key in old.indexes & new.indexes]
    if not new.capacity:
        update(**new.billing, **throughput)
        if kept:
            update(*kept)
    elif new.capacity != old.capacity:
        update(*kept, **new.billing, **throughput)
    for key in sorted(new.indexes - old.indexes):
        update({"Create": definition(key, "yx", new, with_removed=True)}, AttributeDefinitions=definitions(key))
    if new.encryption != old.encryption:
        update(SSESpecification=new.encryption or {"Enabled": False})


def warm_throughputs(store: DynamoStore, name: str) -> dict[str, dict[str, int]]:
    table = store.call("DescribeTable", TableName=name)["Table"]
    return {
        one.get("IndexName", ""): {unit: value for unit, value in one["WarmThroughput"].items() if unit != "Status"}
        for one in (table, *table.get("GlobalSecondaryIndexes", ()))
    }


def without_history(value: Any) -> Any:
    if isinstance(value, dict):
        return {member: without_history(inner) for member, inner in value.items() if member not in HISTORY}
    return [without_history(inner) for inner in value] if isinstance(value, list) else value


def stored(store: DynamoStore, name: str) -> Any:
    return without_history(tables.table(store.view, name).raw)


def follow(store: DynamoStore, state: State, history: list[tuple[State, bool]]) -> None:
    """Change the table, and compare it with a new one. Some steps continue with a restored table."""
    name = "table"
    for number, (following, restores) in enumerate(history):
        if restores:
            backup = store.call("CreateBackup", TableName=name, BackupName="backup")["BackupDetails"]["BackupArn"]
            name = f"table{number}"
            store.call("RestoreTableFromBackup", BackupArn=backup, TargetTableName=name)
        before = warm_throughputs(store, name)
        change(store, name, state, following)
        state = following
        for owner, warm in warm_throughputs(store, name).items():
            assert all(warm[unit] >= value for unit, value in before.get(owner, {}).items()), "it never decreases"
    store.call("UpdateTable", TableName=name, DeletionProtectionEnabled=False)
    create(store, "new", state, warm_throughputs(store, name))
    assert stored(store, name) == stored(store, "new")


@settings(max_examples=in_soak(200))
@given(STATES, st.lists(st.tuples(STATES, st.booleans()), min_size=1, max_size=4))
@example(UNLIMITED, [(UNLIMITED._replace(capacity=5), False)])
@example(UNLIMITED._replace(indexes=frozenset()), [(UNLIMITED, False), (UNLIMITED, True)])
@example(UNLIMITED._replace(capacity=20_000), [(UNLIMITED, False)])
def test_every_history_ends_in_the_form_of_a_new_table(first: State, history: list[tuple[State, bool]]) -> None:
    store = DynamoStore()
    create(store, "table", first, {})
    follow(store, first, history)


@pytest.mark.parametrize("created", range(len(OLD_STATES)))
@pytest.mark.parametrize("changed", range(len(OLD_STATES)))
@settings(max_examples=in_soak(10))
@given(st.lists(st.tuples(STATES, st.booleans()), max_size=3))
@example([])
@example([(UNLIMITED, True)])
def test_a_table_of_format_5_ends_in_the_same_form(
    created: int, changed: int, history: list[tuple[State, bool]]
) -> None:
    store = DynamoStore()
    store.view.run(lambda view: old_records.restore(view, f"table of format 5 from state {created} to {changed}"))
    follow(store, OLD_STATES[changed], history)


@pytest.mark.parametrize("capacity", [b"", b'"ProvisionedThroughput":{"ReadCapacityUnits":0,"WriteCapacityUnits":0},'])
def test_an_on_demand_index_of_an_earlier_release_gets_provisioned_capacity(capacity: bytes) -> None:
    record = (
        b'{"Id":1,"TableId":"1","TableName":"abc","AttributeDefinitions":[{"AttributeName":"a","AttributeType":"S"}],'
        b'"KeySchema":[{"AttributeName":"a","KeyType":"HASH"}],"CreationDateTime":1.0,"BillingMode":"PAY_PER_REQUEST",'
        b'"ProvisionedThroughput":{"ReadCapacityUnits":0,"WriteCapacityUnits":0},"DeletionProtectionEnabled":false,'
        b'"Tags":{},"OnDemandSince":1.0,"GlobalSecondaryIndexes":[{"IndexName":"one","KeySchema":[{"AttributeName":"a",'
        b'"KeyType":"HASH"}],"Projection":{"ProjectionType":"ALL"},%b"Id":2,"IndexStatus":"ACTIVE"}]}' % capacity
    )
    store = DynamoStore()
    store.view.run(lambda view: view.put(tables.CATALOG + b"abc", record))
    backup = store.call("CreateBackup", TableName="abc", BackupName="backup")["BackupDetails"]["BackupArn"]
    features = store.call("DescribeBackup", BackupArn=backup)["BackupDescription"]["SourceTableFeatureDetails"]
    assert features["GlobalSecondaryIndexes"] == [index("one", "a", ProvisionedThroughput=dict.fromkeys(UNITS, 0))]

    store.view.run(lambda view: view.put(tables.CATALOG + b"abc", record))
    table = store.call(
        "UpdateTable",
        TableName="abc",
        BillingMode="PROVISIONED",
        ProvisionedThroughput=UNITS,
        GlobalSecondaryIndexUpdates=[{"Update": {"IndexName": "one", "ProvisionedThroughput": UNITS}}],
    )["TableDescription"]
    assert UNITS.items() <= table["GlobalSecondaryIndexes"][0]["ProvisionedThroughput"].items()
