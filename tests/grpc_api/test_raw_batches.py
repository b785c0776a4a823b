"""RawBatchGet and RawBatchWrite follow the rules of the single calls. tests/kv/test_raw.py has a model of the data."""

import asyncio

import pytest
from grpc import StatusCode

from elastickv.grpc_api.raw_kv import MAX_BATCH_KEYS
from elastickv.kv.raw_kv.versions import MAX_KEY_BYTES
from elastickv.pb import transactionalkv_pb2
from tests.kit.clusters.grpc_node import refused
from tests.kit.eventually import eventually

PUT = {"key": b"a", "value": b"new"}
TOO_MANY_KEYS = [b"%d" % number for number in range(MAX_BATCH_KEYS + 1)]


def write(node, *mutations):
    return node.call("RawKV/RawBatchWrite", mutations=mutations)


async def read(node, *keys, ts=0):
    response = await node.call("RawKV/RawBatchGet", keys=keys, ts=ts)
    return [entry.value if entry.exists else None for entry in response.values]


async def test_values_come_in_the_order_of_the_keys_and_from_one_timestamp(node):
    await write(node, {"key": b"a", "value": b"old"}, {"key": b"b", "value": b"old"})
    written = await write(node, PUT, {"key": b"b", "delete": True}, {"key": b"empty"})
    assert (written.success, written.commit_index) == (True, 90)
    assert await read(node, b"empty", b"b", b"a", b"missing", b"a") == [b"", None, b"new", None, b"new"]
    ts = (await node.call("RawKV/RawLatestCommitTS", key=b"b")).ts
    assert await read(node, b"a", b"b", b"empty", ts=ts) == [b"new", None, b""]
    assert await read(node, b"a", b"b", b"empty", ts=ts - 1) == [b"old", b"old", None]


async def test_empty_batches_and_deletions_of_missing_keys_write_nothing(node):
    assert await read(node) == []
    assert (await write(node)).success
    assert (await write(node, {"key": b"missing", "delete": True})).success
    assert node.store.engine.data == {}


async def test_the_largest_batch(node):
    keys = TOO_MANY_KEYS[1:]
    await write(node, *({"key": key, "value": key * 30} for key in keys))
    assert await read(node, *keys) == [key * 30 for key in keys]


@pytest.mark.parametrize(
    ("mutations", "code", "cause"),
    [
        ([{"value": b"v"}], StatusCode.INVALID_ARGUMENT, "mutation 2: the key is empty"),
        ([{"key": bytes(MAX_KEY_BYTES + 1)}], StatusCode.RESOURCE_EXHAUSTED, "mutation 2: the key has 501 bytes"),
        ([{"key": b"b", "value": bytes((1 << 20) + 1)}], StatusCode.RESOURCE_EXHAUSTED, "mutation 2: the value has"),
        ([{"key": b"b", "value": b"v", "delete": True}], StatusCode.INVALID_ARGUMENT, "both a value and delete"),
        ([{"key": b"a", "delete": True}], StatusCode.INVALID_ARGUMENT, "mutation 2 has the key of an earlier one"),
        ([{"key": key} for key in TOO_MANY_KEYS[1:]], StatusCode.RESOURCE_EXHAUSTED, "1025 keys; the limit is 1024"),
        ([{"key": b"b", "value": bytes(200_000)}], StatusCode.RESOURCE_EXHAUSTED, "--raftMaxEntryBytes"),
    ],
)
async def test_one_bad_mutation_refuses_all(node, mutations, code, cause):
    node.store.view.most_bytes = 100_000
    error = await refused(write(node, PUT, *mutations))
    assert error.code() is code
    assert cause in error.details()
    assert await read(node, b"a") == [None]


@pytest.mark.parametrize(
    ("fields", "code", "cause"),
    [
        ({"keys": [b"a", b""]}, StatusCode.INVALID_ARGUMENT, "key 2: the key is empty"),
        ({"keys": TOO_MANY_KEYS}, StatusCode.RESOURCE_EXHAUSTED, "the limit is 1024"),
        ({"keys": [b"large"] * 5}, StatusCode.RESOURCE_EXHAUSTED, "request fewer keys"),
        ({"keys": [b"a"], "ts": 1}, StatusCode.FAILED_PRECONDITION, "older than the history"),
        ({"keys": [b"a"], "ts": (1 << 64) - 1}, StatusCode.INVALID_ARGUMENT, "lies ahead"),
    ],
)
async def test_refused_reads(node, fields, code, cause):
    await write(node, {"key": b"large", "value": bytes(1 << 20)})
    error = await refused(node.call("RawKV/RawBatchGet", **fields))
    assert error.code() is code
    assert cause in error.details()


@pytest.mark.parametrize("delete", [False, True])
async def test_a_locked_key_refuses_the_batch_until_the_lock_expires(node, delete):
    start_ts = (await node.call("Distribution/GetTimestamp")).timestamp
    locked = {"key": b"locked", "value": b"of the transaction"}
    await node.call("TransactionalKV/PreWrite", start_ts=start_ts, mutations=[locked], lock_ttl=1000)
    error = await refused(write(node, PUT, {"key": b"locked", "delete": delete}))
    assert error.code() is StatusCode.FAILED_PRECONDITION
    assert "is locked" in error.details()
    assert await read(node, b"a", b"locked") == [None, None]
    node.store.clock.advance(2)
    await write(node, PUT, {"key": b"locked", "delete": delete})
    assert not (await node.call("TransactionalKV/Commit", start_ts=start_ts)).success
    assert await read(node, b"a", b"locked") == [b"new", None if delete else b""]


async def test_a_deletion_in_a_batch_conflicts_with_an_older_transaction(node):
    await write(node, PUT)
    start_ts = (await node.call("Distribution/GetTimestamp")).timestamp
    await write(node, {"key": b"a", "delete": True})
    response = await node.call("TransactionalKV/PreWrite", start_ts=start_ts, mutations=[PUT])
    assert [error.reason for error in response.errors] == [transactionalkv_pb2.KeyError.WRITE_CONFLICT]


async def test_on_a_full_disk_only_batches_of_deletions_work(node):
    await write(node, PUT)
    node.store.view.full = "disk full"
    error = await refused(write(node, {"key": b"a", "delete": True}, {"key": b"b"}))
    assert "disk full" in error.details()
    assert await read(node, b"a", b"b") == [b"new", None]
    await write(node, {"key": b"a", "delete": True})
    assert await read(node, b"a") == [None]


@pytest.fixture
def confirmed(node):
    """While this event is clear, the node executes reads, but waits for the commit of their data."""
    event, execute = asyncio.Event(), node.store.execute

    async def execute_and_wait(body, timeout):
        result = await execute(body, timeout=timeout)
        await event.wait()
        return result

    event.set()
    node.store.execute = execute_and_wait
    return event


READS = [("RawKV/RawGet", {"key": b"a"}), ("RawKV/RawBatchGet", {"keys": [b"a"]})]


@pytest.mark.parametrize(("method", "fields"), READS)
async def test_responses_that_wait_for_a_commit_count_against_the_budget(node, confirmed, method, fields):
    await write(node, {"key": b"a", "value": bytes(300_000)})
    node.store.budget.set_limit(1 << 20)
    confirmed.clear()
    before = node.store.executions
    calls = asyncio.gather(*(node.call(method, **fields) for _ in range(10)), return_exceptions=True)
    await eventually(lambda: node.store.executions >= before + 10)
    assert 0 < node.store.budget.used() <= 1 << 20
    confirmed.set()
    errors = [outcome.code() for outcome in await calls if isinstance(outcome, Exception)]
    assert errors == [StatusCode.RESOURCE_EXHAUSTED] * 7
    assert node.store.budget.used() == 0


@pytest.mark.parametrize(("method", "fields"), READS)
async def test_read_at_index_is_that_of_the_read_and_not_of_the_response(node, confirmed, method, fields):
    confirmed.clear()
    before = node.store.executions
    call = asyncio.create_task(node.call(method, **fields))
    await eventually(lambda: node.store.executions > before)
    node.store.applied.index += 5
    confirmed.set()
    assert (await call).read_at_index == 90
