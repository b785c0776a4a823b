"""The TransactionalKV service, with a real connection. tests/kv/test_transactions.py has the rules."""

from __future__ import annotations

from pathlib import Path
from typing import Any
from unittest.mock import Mock

import grpc
import grpc.aio
import pytest

from elastickv.errors import Fault, KvError
from elastickv.formats import Since
from elastickv.kv.raw_kv import transactions
from elastickv.kv.raw_kv.transactions import MAX_KEYS, Reason
from elastickv.pb import transactionalkv_pb2 as pb
from tests.kit.clusters.grpc_node import Node, follower_of, grpc_node, refused

Code = grpc.StatusCode


async def call(node: Node, method: str, **fields: Any) -> Any:
    return await node.call(f"TransactionalKV/{method}", **fields)


async def begin(node: Node) -> int:
    return int((await node.call("Distribution/GetTimestamp")).timestamp)


async def scan(node: Node, **fields: Any) -> dict[bytes, bytes]:
    return {pair.key: pair.value for pair in (await call(node, "Scan", **fields)).kv}


async def test_single_calls_use_the_data_of_raw_kv(node: Node) -> None:
    assert await call(node, "Put", key=b"a", value=b"1") == pb.PutResponse(commit_index=90, success=True)
    assert (await node.call("RawKV/RawGet", key=b"a")).value == b"1"
    await node.call("RawKV/RawPut", key=b"b")
    assert await call(node, "Get", key=b"b") == pb.GetResponse(read_at_index=90, exists=True)
    before = await begin(node)
    assert await call(node, "Delete", key=b"a") == pb.DeleteResponse(commit_index=90, success=True)
    assert await call(node, "Get", key=b"a") == pb.GetResponse(read_at_index=90)
    assert (await call(node, "Get", key=b"a", ts=before)).value == b"1"
    assert await scan(node, limit=5) == await scan(node, start_key=b"b", limit=5, ts=before) == {b"b": b""}
    assert await scan(node, limit=1, ts=before) == await scan(node, end_key=b"b", limit=5, ts=before) == {b"a": b"1"}


async def test_a_transaction(node: Node) -> None:
    await call(node, "Put", key=b"gone", value=b"1")
    start, other = await begin(node), await begin(node)
    mutations = [pb.Kv(key=b"new", value=b"2"), pb.Kv(key=b"empty"), pb.Kv(key=b"gone", delete=True)]
    assert not (await call(node, "PreWrite", start_ts=start, mutations=mutations)).errors
    (error,) = (await call(node, "PreWrite", start_ts=other, mutations=[pb.Kv(key=b"new")])).errors
    assert (error.reason, error.key, error.retryable) == (pb.KeyError.LOCKED, b"new", True)
    for path in ("RawKV/RawPut", "RawKV/RawDelete", "TransactionalKV/Put", "TransactionalKV/Delete"):
        locked = await refused(node.call(path, key=b"gone"))
        assert locked.code() is Code.FAILED_PRECONDITION
        assert f"locked by the transaction with start_ts {start} for up to 30000 ms" in locked.details()
    done = await call(node, "Commit", start_ts=start, keys=[b"new", b"gone", b"empty"])
    assert (done.success, done.commit_index, list(done.errors)) == (True, 90, [])
    assert done.commit_ts == (await node.call("RawKV/RawLatestCommitTS", key=b"new")).ts
    assert await scan(node, limit=5) == {b"empty": b"", b"new": b"2"}
    assert not (await call(node, "Rollback", start_ts=start)).success
    assert (await call(node, "Rollback", start_ts=other)).success
    failed = await call(node, "Commit", start_ts=other)
    assert (failed.success, failed.commit_index) == (False, 0)
    assert [(error.reason, error.retryable) for error in failed.errors] == [(pb.KeyError.ROLLED_BACK, False)]


def test_clients_know_every_reason() -> None:
    assert {reason.name for reason in Reason} == set(pb.KeyError.Reason.keys()) - {"REASON_UNSPECIFIED"}


async def test_bad_requests_are_refused_with_their_cause(node: Node) -> None:
    invalid, large, one = Code.INVALID_ARGUMENT, Code.RESOURCE_EXHAUSTED, [pb.Kv(key=b"k")]
    start = await begin(node)
    for method, fields, code, message in (
        ("PreWrite", {}, invalid, "no mutations"),
        ("PreWrite", {"mutations": one, "start_ts": 0}, invalid, "start_ts is missing"),
        ("PreWrite", {"mutations": one, "start_ts": 100}, Code.FAILED_PRECONDITION, "Distribution/GetTimestamp"),
        ("PreWrite", {"mutations": one, "lock_ttl": 600_001}, invalid, "the limit is 600000"),
        ("PreWrite", {"mutations": one * 2}, invalid, "mutation 2 has the key of an earlier one"),
        ("PreWrite", {"mutations": [pb.Kv()]}, invalid, "the key is empty"),
        ("PreWrite", {"mutations": [pb.Kv(key=bytes(501))]}, large, "the limit is 500"),
        ("PreWrite", {"mutations": [pb.Kv(key=b"k", value=bytes(2 << 20))]}, large, "the value has"),
        ("PreWrite", {"mutations": [pb.Kv(key=b"k", value=b"v", delete=True)]}, invalid, "both a value and delete"),
        ("PreWrite", {"mutations": one * (MAX_KEYS + 1)}, large, "the limit is 1024"),
        ("Commit", {"keys": [b""]}, invalid, "the key is empty"),
        ("Commit", {"keys": [bytes(200)] * (MAX_KEYS + 1)}, large, "the limit is 1024"),
        ("Commit", {"keys": [b""] * 100_000}, large, "more than 16384 fields"),
    ):
        error = await refused(call(node, method, **{"start_ts": start, **fields}))
        assert (error.code(), message in error.details()) == (code, True), error.details()
    assert (await refused(call(node, "Scan", limit=(1 << 64) - 1))).code() is invalid
    for malformed in (b"\xff" * 100_000, b"\x12\xff\xff\x7f" + bytes(100_000)):
        error = await refused(node.channel.unary_unary("/TransactionalKV/PreWrite")(malformed, timeout=10))
        assert (error.code(), error.details()) == (invalid, "the request is no PreWriteRequest")
    assert list(node.store.engine.data) == [transactions.REFUSED + start.to_bytes(8, "big")]


async def test_each_method_needs_its_role(tmp_path: Path) -> None:
    (tmp_path / "tokens").write_text("for-reading read\nfor-writing write\n")
    methods = set(pb.DESCRIPTOR.services_by_name["TransactionalKV"].methods_by_name)
    async with grpc_node(tokens_file=tmp_path / "tokens") as node:
        for token, allowed in (("unknown", set()), ("for-reading", {"Get", "Scan"}), ("for-writing", methods)):
            node.finished.clear()
            for method in methods:
                stub = node.channel.unary_unary(f"/TransactionalKV/{method}")
                await stub(b"", timeout=10, metadata=(("authorization", f"Bearer {token}"),)).code()
            assert len(node.finished) == len(methods)
            assert {path.rpartition("/")[2] for path, code in node.finished if code != "PERMISSION_DENIED"} == allowed


async def test_a_transaction_works_through_a_follower(node: Node) -> None:
    async with follower_of(node) as follower:
        await call(follower, "Put", key=b"k", value=b"old")
        for end, value in (("Rollback", b"old"), ("Commit", b"new")):
            start, mutations = await begin(follower), [pb.Kv(key=b"k", value=b"new")]
            assert not (await call(follower, "PreWrite", start_ts=start, mutations=mutations)).errors
            assert (await call(follower, end, start_ts=start)).success
            assert await scan(follower, limit=5) == {b"k": value}
        assert follower.store.engine.data == {}


@pytest.mark.parametrize("is_finalized", [False, True])
async def test_a_follower_catches_up_with_the_format_before_it_notes_a_refusal(node: Node, is_finalized: bool) -> None:
    async with follower_of(node) as follower:
        follower.store.view.format_version = Since.REFUSED_PREWRITES - 1

        async def catch_up(timeout: float) -> None:
            follower.store.view.format_version += is_finalized

        follower.store.read_barrier = catch_up
        error = await refused(call(follower, "PreWrite", start_ts=await begin(node), mutations=[pb.Kv(value=b"v")]))
    assert error.code() is Code.INVALID_ARGUMENT
    assert any(key.startswith(transactions.REFUSED) for key in node.store.engine.data) is is_finalized


@pytest.mark.parametrize("cause", ["conflict", "locked", "value", "key", "ttl", "twice", "full disk", "full log"])
async def test_half_of_a_transfer_is_never_committed(node: Node, cause: str, monkeypatch: pytest.MonkeyPatch) -> None:
    await call(node, "Put", key=b"payer", value=b"100")
    start, credit = await begin(node), pb.Kv(key=b"payee", value=b"10")
    assert not (await call(node, "PreWrite", start_ts=start, mutations=[pb.Kv(key=b"payer", value=b"90")])).errors
    fields: dict[str, Any] = {
        "value": {"mutations": [pb.Kv(key=b"payee", value=bytes(2 << 20))]},
        "key": {"mutations": [pb.Kv(value=b"10")]},
        "ttl": {"lock_ttl": 600_001},
        "twice": {"mutations": [credit, credit]},
    }.get(cause, {})
    other = await begin(node)
    if cause == "conflict":
        await call(node, "Put", key=b"payee", value=b"0")
    elif cause == "locked":
        await call(node, "PreWrite", start_ts=other, mutations=[credit])
    elif cause == "full disk":
        node.store.view.full = "the disk is full"
    elif cause == "full log":
        error = KvError(Fault.OVERLOAD, "too many writes wait")
        monkeypatch.setattr(transactions, "prewrite", Mock(side_effect=error))
    second = call(node, "PreWrite", **{"start_ts": start, "mutations": [credit], **fields})
    assert (await second).errors if cause in ("conflict", "locked") else await refused(second)
    for keys in ([], [b"payer"]):
        failed = await call(node, "Commit", start_ts=start, keys=keys)
        assert (failed.success, [error.reason for error in failed.errors]) == (False, [pb.KeyError.NOT_PREWRITTEN])
    assert (await call(node, "Get", key=b"payer")).value == b"100"

    node.store.view.full = ""
    monkeypatch.undo()
    await call(node, "Rollback", start_ts=other)
    await call(node, "PreWrite", start_ts=start, mutations=[credit])
    is_repaired = cause not in ("conflict", "value", "key")
    assert (await call(node, "Commit", start_ts=start)).success == is_repaired
    assert (await call(node, "Get", key=b"payer")).value == (b"90" if is_repaired else b"100")


@pytest.mark.parametrize("path", ["RawKV/RawScanAt", "TransactionalKV/Scan"])
async def test_a_scan_without_a_limit_is_refused(node: Node, path: str) -> None:
    error = await refused(node.call(path))
    assert (error.code(), error.details()) == (Code.INVALID_ARGUMENT, "limit is missing; ask for 1 to 1025 pairs")
