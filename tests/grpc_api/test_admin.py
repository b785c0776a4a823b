"""Both generations of RaftAdmin, with a real connection and a fake cluster."""

import asyncio
import math
import re
from collections.abc import AsyncIterator
from typing import Any

import grpc
import grpc.aio
import pytest

from elastickv.admin.client import AdminClient, AdminError
from elastickv.errors import Fault, KvError
from elastickv.grpc_api.errors import Relayed
from elastickv.grpc_api.forwarding import Forwarder
from elastickv.kv.keyspace import BACKUP_KEY, u64
from elastickv.metadata.backups import FAILURES_KEY, failures_in
from elastickv.pb import raftadmin_pb2 as pb
from elastickv.problems import Code
from tests.kit.clusters.grpc_node import Node, follower_of, grpc_node, refused
from tests.kit.event_loop import until_idle
from tests.kit.eventually import eventually
from tests.kit.fakes.control import healthy_status

NOT_LEADER = KvError(Fault.NOT_LEADER, "not the leader", leader_id="n2", leader_address="10.0.0.12:50051")


SECRET = (("authorization", "Bearer secret"),)


@pytest.fixture
async def node() -> AsyncIterator[Node]:
    async with grpc_node(secret=lambda: b"secret") as node:
        yield node


# ---- first generation -----------------------------------------------------------------------------------------------


async def test_information_about_a_node(node: Node) -> None:
    servers = (await node.call("RaftAdmin/GetConfiguration")).servers
    voter, nonvoter = pb.GetConfigurationResponse.Server.VOTER, pb.GetConfigurationResponse.Server.NONVOTER
    assert [(s.suffrage, s.id, s.address) for s in servers] == [
        (voter, "n1", "10.0.0.11:50051"),
        (voter, "n2", "10.0.0.12:50051"),
        (voter, "n3", "10.0.0.13:50051"),
        (nonvoter, "n4", "10.0.0.14:50051"),
    ]
    assert (await node.call("RaftAdmin/Leader")).address == "10.0.0.11:50051"
    assert (await node.call("RaftAdmin/State")).state == pb.StateResponse.LEADER
    assert (await node.call("RaftAdmin/LastContact")).unix_nano == 1_700_000_000_000_000_000
    assert (await node.call("RaftAdmin/LastIndex")).index == 91
    assert (await node.call("RaftAdmin/AppliedIndex")).index == 88
    assert (await node.call("RaftAdmin/Stats")).stats["state"] == "Leader"


@pytest.mark.parametrize(
    ("role", "first", "second"),
    [
        ("follower", pb.StateResponse.FOLLOWER, pb.RAFT_ADMIN_STATE_FOLLOWER),
        ("candidate", pb.StateResponse.CANDIDATE, pb.RAFT_ADMIN_STATE_CANDIDATE),
        ("leader", pb.StateResponse.LEADER, pb.RAFT_ADMIN_STATE_LEADER),
        ("shutdown", pb.StateResponse.SHUTDOWN, pb.RAFT_ADMIN_STATE_SHUTDOWN),
    ],
)
async def test_roles(node: Node, role: str, first: int, second: int) -> None:
    node.control.become(role=role)
    assert (await node.call("RaftAdmin/State")).state == first
    assert (await node.call("RaftAdmin/Status")).state == second


async def test_without_a_leader_its_address_is_empty(node: Node) -> None:
    node.control.become(role="follower", leader_id="", leader_address="")
    assert (await node.call("RaftAdmin/Leader")).address == ""


OPERATIONS: list[tuple[str, dict[str, Any], tuple[object, ...], int]] = [
    ("AddVoter", {"id": "n5", "address": "h:5", "previous_index": 42}, ("add_voter", "n5", "h:5", 42), 43),
    ("AddNonvoter", {"id": "n5", "address": "h:5"}, ("add_learner", "n5", "h:5", 0), 43),
    ("DemoteVoter", {"id": "n3", "previous_index": 42}, ("demote_voter", "n3", 42), 43),
    ("RemoveServer", {"id": "n3", "previous_index": 42}, ("remove_member", "n3", 42), 43),
    ("Barrier", {}, ("barrier",), 43),
    ("Snapshot", {}, ("snapshot",), 43),
    ("VerifyLeader", {}, ("verify_leader",), 0),
    ("LeadershipTransfer", {}, ("transfer_leadership", "", "", (), None), 0),
    (
        "LeadershipTransferToServer",
        {"id": "n2", "address": "h:2"},
        ("transfer_leadership", "n2", "h:2", (), None),
        0,
    ),
]


@pytest.mark.parametrize(("method", "fields", "call", "index"), OPERATIONS, ids=[x[0] for x in OPERATIONS])
async def test_call_await_forget(
    node: Node, method: str, fields: dict[str, Any], call: tuple[object, ...], index: int
) -> None:
    """The raftadmin command line makes these calls for each operation."""
    future = await node.call(f"RaftAdmin/{method}", **fields)
    assert re.fullmatch("[0-9a-f]{40}", future.operation_token)
    response = await node.call("RaftAdmin/Await", operation_token=future.operation_token)
    assert (response.error, response.index) == ("", index)
    assert node.control.calls == [call]
    await node.call("RaftAdmin/Forget", operation_token=future.operation_token)
    error = await refused(node.call("RaftAdmin/Await", operation_token=future.operation_token))
    assert error.code() is grpc.StatusCode.NOT_FOUND


LOCAL_OPERATIONS = ("Barrier", "Snapshot", "VerifyLeader")


@pytest.mark.parametrize(
    ("method", "fields", "call", "index"),
    [x for x in OPERATIONS if x[0] not in LOCAL_OPERATIONS],
    ids=[x[0] for x in OPERATIONS if x[0] not in LOCAL_OPERATIONS],
)
async def test_a_follower_forwards_changes_to_the_leader(
    node: Node, method: str, fields: dict[str, Any], call: tuple[object, ...], index: int
) -> None:
    async with follower_of(node) as follower:
        future = await follower.call(f"RaftAdmin/{method}", timeout=None, **fields)
        response = await follower.call("RaftAdmin/Await", operation_token=future.operation_token)
        assert (response.error, response.index) == ("", index)
        assert node.control.calls == [call]
        assert follower.control.calls == []
        node.control.fault = KvError(Fault.CONFLICT, "not now")
        future = await follower.call(f"RaftAdmin/{method}", **fields)
        response = await follower.call("RaftAdmin/Await", operation_token=future.operation_token)
        assert response.error == "not now"


UNREACHABLE = KvError(Fault.NOT_LEADER, "n2 cannot be reached")
UNKNOWN = "the operation has begun on n2, but this node cannot get its result; outcome unknown"


@pytest.mark.parametrize(
    ("method", "failure", "times", "error"),
    [
        ("Await", UNREACHABLE, 1, ""),
        ("Await", UNREACHABLE, 1000, UNKNOWN),
        ("Await", KvError(Fault.SHUTTING_DOWN, "nothing was done"), 1, UNKNOWN),
        ("Await", KvError(Fault.NOT_FOUND, "never started here"), 1, UNKNOWN),
        ("Await", Relayed(grpc.StatusCode.RESOURCE_EXHAUSTED, "too many calls"), 1, UNKNOWN),
        ("Forget", UNREACHABLE, 1000, ""),
        ("Forget", Relayed(grpc.StatusCode.RESOURCE_EXHAUSTED, "too many calls"), 1, ""),
    ],
)
async def test_a_follower_never_denies_a_change_that_has_begun(node, monkeypatch, method, failure, times, error):
    """One that removes itself loses its link to the leader, and has to connect again."""
    send, failures = Forwarder.send, [failure] * times

    async def failing(self, called, *arguments):
        if called.path.endswith(method) and failures:
            raise failures.pop()
        return await send(self, called, *arguments)

    monkeypatch.setattr(Forwarder, "send", failing)
    async with follower_of(node) as follower:
        future = await follower.call("RaftAdmin/RemoveServer", id="n3")
        response = await follower.call("RaftAdmin/Await", operation_token=future.operation_token)
    assert response.error == error
    assert node.control.calls == [("remove_member", "n3", 0)]


async def test_a_forwarded_change_that_fails_keeps_its_code(node):
    node.control.fault = KvError(Fault.CONFLICT, "reworded", code=Code.NOT_LEADER)
    async with follower_of(node) as follower:
        future = await follower.call("RaftAdmin/RemoveServer", id="n3")
        response = await follower.call("RaftAdmin/Await", operation_token=future.operation_token)
    assert (response.error, response.code) == ("reworded", "not_leader")


async def test_a_follower_without_room_for_a_token_does_not_deny_the_change(node):
    async with follower_of(node) as follower:
        follower.server._futures._max_count = 0
        error = await refused(follower.call("RaftAdmin/RemoveServer", id="n3"))
    assert error.details() == UNKNOWN
    assert node.control.calls == [("remove_member", "n3", 0)]


async def test_a_forwarded_operation_has_the_same_time_limit(node: Node) -> None:
    async with follower_of(node) as follower:
        await follower.call("RaftAdmin/AddVoter", id="n5", address="h:5", timeout=1000)
        await follower.call("RaftAdmin/AddVoter", id="n5", address="h:5", timeout=None)
    given, without_deadline = node.control.timeouts
    assert 500 < given < 1020
    assert without_deadline == math.inf


async def test_a_change_is_forwarded_once(node: Node) -> None:
    """Otherwise two nodes that take each other for the leader would send it back and forth."""
    async with follower_of(node, request_timeout=1) as follower:
        node.store.change(serving=False, leader=follower.as_leader)
        node.control.become(role="follower", leader_id="n1", leader_address="10.0.0.11:50051")
        error = await refused(follower.call("RaftAdmin/RemoveServer", id="n3", timeout=None))
    assert error.code() is grpc.StatusCode.UNAVAILABLE
    assert error.details().endswith("node is not the leader; the leader is n1 at 10.0.0.11:50051")
    assert node.finished[0] == ("/RaftAdmin/RemoveServer", "FAILED_PRECONDITION")
    assert follower.finished == [("/RaftAdmin/RemoveServer", "UNAVAILABLE")]
    assert node.control.calls == follower.control.calls == []


async def test_a_change_without_a_leader_is_refused_with_a_status(node: Node) -> None:
    node.store.change(serving=False, leader=None)
    error = await refused(node.call("RaftAdmin/RemoveServer", id="n3"))
    assert error.code() is grpc.StatusCode.UNAVAILABLE


@pytest.mark.parametrize("method", LOCAL_OPERATIONS)
async def test_local_operations_of_a_follower_fail_through_await(node: Node, method: str) -> None:
    node.control.fault = NOT_LEADER
    future = await node.call(f"RaftAdmin/{method}")
    response = await node.call("RaftAdmin/Await", operation_token=future.operation_token)
    assert response.error == "node is not the leader; the leader is n2 at 10.0.0.12:50051"
    assert response.code == "not_leader"


async def test_the_admin_client_gets_the_code_of_an_error(node: Node) -> None:
    def fail(request: Any, answer: Any = None) -> Code:
        with AdminClient(node.address, 60) as client, pytest.raises(AdminError, match="reworded") as caught:
            client.call(request, answer) if answer else client.change(request)
        return caught.value.code

    node.control.fault = KvError(Fault.CONFLICT, "reworded", code=Code.NOT_LEADER)
    assert await asyncio.to_thread(fail, pb.RemoveServerRequest(id="n9")) is Code.NOT_LEADER
    transfer = pb.RaftAdminTransferLeadershipRequest(), pb.RaftAdminTransferLeadershipResponse
    assert await asyncio.to_thread(fail, *transfer) is Code.NOT_LEADER


async def test_await_returns_the_failure_of_an_operation(node: Node) -> None:
    for fault in (Fault.NOT_FOUND, Fault.CONFLICT, Fault.OUTCOME_UNKNOWN):
        node.control.fault = KvError(fault, f"because {fault.name}")
        future = await node.call("RaftAdmin/RemoveServer", id="n9")
        response = await node.call("RaftAdmin/Await", operation_token=future.operation_token)
        assert response.error == f"because {fault.name}"


async def test_await_blocks_until_the_operation_ends(node: Node) -> None:
    node.control.gate = asyncio.Event()
    token = (await node.call("RaftAdmin/Snapshot")).operation_token
    error = await refused(node.call("RaftAdmin/Await", operation_token=token, timeout=0.05))
    assert error.code() is grpc.StatusCode.DEADLINE_EXCEEDED
    waiters = [await node.awaiting(token) for _ in range(3)]
    node.control.gate.set()
    assert [response.index for response in await asyncio.gather(*waiters)] == [43, 43, 43]


async def test_unknown_tokens(node: Node) -> None:
    error = await refused(node.call("RaftAdmin/Await", operation_token="f" * 40))
    assert error.code() is grpc.StatusCode.NOT_FOUND
    await node.call("RaftAdmin/Forget", operation_token="f" * 40)


async def test_the_clients_deadline_bounds_the_operation(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("elastickv.grpc_api.calls.DEADLINE_MARGIN_SECONDS", 10)
    await node.call("RaftAdmin/Barrier", timeout=100)
    await node.call("RaftAdmin/Barrier", timeout=None)
    await node.call("RaftAdmin/AddVoter", id="n5", address="h:5", timeout=None)
    given, request_timeout, open_ended = node.control.timeouts
    assert 50 < given < 95
    assert request_timeout == 2.0
    assert open_ended == math.inf


@pytest.mark.parametrize(
    ("method", "fields"),
    [
        ("AddVoter", {"address": "h:5"}),
        ("AddVoter", {"id": "n5"}),
        ("AddNonvoter", {}),
        ("DemoteVoter", {}),
        ("RemoveServer", {}),
        ("LeadershipTransferToServer", {}),
        ("AddLearner", {"id": "n5"}),
        ("AddLearner", {"address": "h:5"}),
        ("PromoteLearner", {"min_applied_index": 1}),
        ("PromoteLearner", {"id": "n4"}),
    ],
)
async def test_incomplete_requests_are_refused(node: Node, method: str, fields: dict[str, Any]) -> None:
    error = await refused(node.call(f"RaftAdmin/{method}", **fields))
    assert error.code() is grpc.StatusCode.INVALID_ARGUMENT
    assert node.control.calls == []


async def test_raw_log_entries_are_refused_with_a_reason(node: Node) -> None:
    error = await refused(node.call("RaftAdmin/ApplyLog", data=b"x"))
    assert error.code() is grpc.StatusCode.PERMISSION_DENIED
    assert "raw log entries" in (error.details() or "")


async def test_shutdown_waits_until_the_client_has_called_forget() -> None:
    async with grpc_node(shutdown_linger=60) as node:
        token = (await node.call("RaftAdmin/Shutdown")).operation_token
        assert (await node.call("RaftAdmin/Await", operation_token=token)).error == ""
        assert not node.control.stopped.is_set()
        await node.call("RaftAdmin/Forget", operation_token=token)
        await asyncio.wait_for(node.control.stopped.wait(), 8)


async def test_shutdown_does_not_need_await_and_forget(node: Node) -> None:
    await node.call("RaftAdmin/Shutdown")
    await asyncio.wait_for(node.control.stopped.wait(), 8)


# ---- second generation ----------------------------------------------------------------------------------------------


async def test_status(node: Node) -> None:
    assert await node.call("RaftAdmin/Status") == pb.RaftAdminStatusResponse(
        state=pb.RAFT_ADMIN_STATE_LEADER,
        leader_id="n1",
        leader_address="10.0.0.11:50051",
        term=7,
        commit_index=90,
        applied_index=88,
        last_log_index=91,
        last_snapshot_index=10,
        fsm_pending=2,
        num_peers=2,
        last_contact_nanos=0,
        configuration_index=42,
        pending_conf_change=False,
    )
    node.control.current = healthy_status(role="follower", last_contact_seconds=0.25, pending_configuration_change=True)
    status = await node.call("RaftAdmin/Status")
    assert (status.last_contact_nanos, status.pending_conf_change) == (250_000_000, True)
    node.control.become(last_contact_seconds=None)
    assert (await node.call("RaftAdmin/Status")).last_contact_nanos == -1


async def test_configuration(node: Node) -> None:
    servers = (await node.call("RaftAdmin/Configuration")).servers
    assert [(s.id, s.suffrage) for s in servers] == [
        ("n1", "voter"),
        ("n2", "voter"),
        ("n3", "voter"),
        ("n4", "learner"),
    ]


async def test_changes_return_their_log_index(node: Node) -> None:
    added = await node.call("RaftAdmin/AddLearner", id="n5", address="h:5", previous_index=42)
    promoted = await node.call("RaftAdmin/PromoteLearner", id="n5", previous_index=43, min_applied_index=80)
    skipped = await node.call("RaftAdmin/PromoteLearner", id="n5", min_applied_index=80, skip_min_applied_check=True)
    assert (added.index, promoted.index, skipped.index) == (43, 43, 43)
    assert node.control.calls == [
        ("add_learner", "n5", "h:5", 42),
        ("promote_learner", "n5", 43, 80),
        ("promote_learner", "n5", 0, 0),
    ]


async def test_transfer_leadership(node: Node) -> None:
    target = pb.RaftAdminTransferLeadershipRequest.TransferTarget
    error = await refused(node.call("RaftAdmin/TransferLeadership", target_id="n2", max_lag=5))
    assert (error.code(), error.details()) == (grpc.StatusCode.INVALID_ARGUMENT, "max_lag needs gated")
    await node.call("RaftAdmin/TransferLeadership", target_id="n2")
    await node.call(
        "RaftAdmin/TransferLeadership",
        gated=True,
        max_lag=0,
        target_candidates=[target(target_id="n2"), target(target_address="h:3")],
    )
    assert node.control.calls == [
        ("transfer_leadership", "n2", "", (), None),
        ("transfer_leadership", "", "", (("n2", ""), ("", "h:3")), 0),
    ]


async def test_finalize_upgrade(node: Node) -> None:
    node.control.become(format_version=8)
    answer = await node.call("RaftAdmin/FinalizeUpgrade")
    assert (answer.format_version, answer.index) == (8, 43)
    assert node.control.calls == [("finalize_upgrade",)]


async def test_a_follower_forwards_a_correction_of_the_time(node: Node) -> None:
    async with follower_of(node) as follower:
        answer = await follower.call("RaftAdmin/CorrectTime", dry_run=True)
        assert (answer.previous_unix_ms, answer.unix_ms) == (9000, 1000)
        assert (node.control.calls, follower.control.calls) == ([("correct_time", True)], [])
        node.control.fault = KvError(Fault.CONFLICT, "not now")
        assert (await refused(follower.call("RaftAdmin/CorrectTime"))).details() == "not now"


async def test_digest(node: Node) -> None:
    answer = await node.call("RaftAdmin/Digest", index=7)
    assert (answer.index, answer.digest, answer.keys) == (43, "c0ffee", 5)
    assert node.control.calls == [("digest", 7)]


async def test_backup(node: Node) -> None:
    assert [part.data async for part in node.stream("RaftAdmin/Backup", metadata=SECRET)] == [b"one", b"two"]
    assert node.control.calls == [("backup",)]


async def test_entries(node: Node) -> None:
    parts = aiter(node.stream("RaftAdmin/Entries", metadata=SECRET, after=7))
    first, second = await anext(parts), await anext(parts)
    assert (first.data, first.unix_ms) == (b"one", 0)
    assert (second.data, second.unix_ms > 10**12) == (b"", True)
    assert node.control.calls == [("entries", 7), ("entries", 9)]


async def test_only_a_newer_backup_is_recorded(node: Node) -> None:
    for unix_ms in (5, 3):
        await node.call("RaftAdmin/RecordBackup", unix_ms=unix_ms)
    assert await node.store.execute(lambda view: view.get(BACKUP_KEY)) == u64(5)


async def test_a_failed_backup_is_kept_until_the_same_task_succeeds(node: Node) -> None:
    async def record(task: str, failure: str = "") -> dict[str, str]:
        await node.call("RaftAdmin/RecordBackupResult", task=task, failure=failure)
        stored = await node.store.execute(lambda view: view.get(FAILURES_KEY))
        assert failures_in(stored, "a restored cluster") == {}
        return {task: each["reason"] for task, each in failures_in(stored, node.control.status().cluster_id).items()}

    assert await record("create") == {}
    assert await record("verify", "wrong\n\x1b[2J password") == {"verify": "wrong [2J password"}
    assert await record("create", "x" * 9999) == {"verify": "wrong [2J password", "create": "x" * 500}
    assert list(await record("create")) == ["verify"]
    assert await record("verify") == {}
    with pytest.raises(grpc.RpcError, match="the task is create or verify"):
        await record("prune", "why")


async def test_access_keys(node: Node, caplog: pytest.LogCaptureFixture) -> None:
    caplog.set_level("INFO")

    async def call(method: str, **request: Any) -> Any:
        return await node.call(f"RaftAdmin/{method}", metadata=SECRET, **request)

    shop = pb.AccessKey(id="shop", permission="write", tables=["shop-*"], enabled=True)
    options = {"id": "shop", "permission": "write", "tables": ["shop-*"]}
    assert await call("SetAccessKey", dry_run=True, **options) == pb.AccessKeyChange(
        changed=True, after=shop, first=True
    )
    created = await call("SetAccessKey", **options)
    assert len(created.created_secret) == 40
    assert created == pb.AccessKeyChange(changed=True, after=shop, first=True, created_secret=created.created_secret)
    assert await call("SetAccessKey", **options) == pb.AccessKeyChange(before=shop, after=shop)
    assert await call("SetAccessKey", id="shop", secret="planted") == pb.AccessKeyChange(
        changed=True, before=shop, after=shop
    )
    assert (await call("ListAccessKeys")).keys == [shop]
    assert await call("DeleteAccessKey", id="shop") == pb.AccessKeyChange(changed=True, before=shop)
    assert await call("DeleteAccessKey", id="shop") == pb.AccessKeyChange()
    error = await refused(call("SetAccessKey", id="a b"))
    assert error.code() is grpc.StatusCode.INVALID_ARGUMENT

    recorded = [(one.message, one.__dict__["details"]) for one in caplog.records if one.name == "elastickv.audit"]
    assert recorded == [
        ("SetAccessKey", options),
        ("SetAccessKey", options),
        ("SetAccessKey", {"id": "shop", "secret": "[REDACTED]"}),
        ("DeleteAccessKey", {"id": "shop"}),
        ("DeleteAccessKey", {"id": "shop"}),
    ]


async def test_the_machines_of_members_need_the_secret_for_access_keys(node: Node) -> None:
    for method in ("SetAccessKey", "DeleteAccessKey", "ListAccessKeys"):
        assert (await refused(node.call(f"RaftAdmin/{method}"))).code() is grpc.StatusCode.PERMISSION_DENIED


async def test_a_follower_names_the_leader_in_message_and_metadata(node: Node) -> None:
    node.control.fault = NOT_LEADER
    error = await refused(node.call("RaftAdmin/AddLearner", id="n5", address="h:5"))
    assert error.code() is grpc.StatusCode.FAILED_PRECONDITION
    assert error.details() == "not the leader; the leader is n2 at 10.0.0.12:50051"
    metadata: Any = error.trailing_metadata()
    assert dict(metadata)["leader-id"] == "n2"
    assert dict(metadata)["leader-address"] == "10.0.0.12:50051"


async def test_a_change_continues_when_the_client_disconnects(node: Node) -> None:
    node.control.gate = asyncio.Event()
    ended: list[str] = []
    original = node.control.add_learner

    async def add_learner(*arguments: Any, **options: Any) -> int:
        try:
            return await original(*arguments, **options)
        except asyncio.CancelledError:
            ended.append("cancelled")
            raise
        finally:
            ended.append("end")

    node.control.add_learner = add_learner
    call = asyncio.create_task(node.call("RaftAdmin/AddLearner", id="n5", address="h:5"))
    await eventually(lambda: node.control.timeouts)
    call.cancel()
    await eventually(lambda: node.finished)
    await until_idle()
    assert ended == []
    node.control.gate.set()
    await eventually(lambda: ended)
    assert ended == ["end"]


@pytest.mark.parametrize("place", ["rest:https://ann:p%40ss@host/x", "rest:http://ann:p@ss@host/x", "sftp:ann@host:/x"])
async def test_a_reported_failure_keeps_no_login(node: Node, place: str) -> None:
    """Everybody can read it in the status."""
    await node.call("RaftAdmin/RecordBackupResult", task="create", failure=f"cannot open {place}: refused")
    record = node.store.view.get(FAILURES_KEY)
    assert b"***@host" in record
    assert b"ann:" not in record
    assert b"ann@" not in record
    assert b"ss@" not in record
