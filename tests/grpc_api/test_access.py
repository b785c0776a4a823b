"""Callers without the cluster secret can only use methods that change nothing, and RawKV."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from dataclasses import replace
from pathlib import Path
from typing import Any
from unittest.mock import Mock

import grpc
import pytest
from google.protobuf import descriptor_pool

from elastickv.admin.client import AdminClient, AdminError
from elastickv.config import UsageError
from elastickv.errors import Fault, KvError
from elastickv.grpc_api.access import Access, client_of_grpc, read_tokens
from elastickv.grpc_api.calls import Rpc
from elastickv.grpc_api.raw_kv import RawKv
from elastickv.grpc_api.trust import HAS_CREDENTIALS
from elastickv.network.machines import Machines
from elastickv.network.protected_mode import ProtectedMode
from elastickv.network.tls import Certificate
from elastickv.pb import raftadmin_pb2 as pb
from tests.kit.clusters.grpc_node import Node, follower_of, grpc_node, leaderless_store
from tests.kit.fakes.control import FakeControl
from tests.kit.fakes.store import FakeStore

SECRET = "5ec3e7"


def paths_of(service: str, names: str) -> set[str]:
    return {f"{service}/{name}" for name in names.split()}


# Who may call what, as docs/grpc.md promises it. These sets must not be derived from the declarations.
FOR_OUTSIDERS = (
    paths_of("RaftAdmin", "Status State Stats Leader Configuration GetConfiguration AppliedIndex LastIndex LastContact")
    | paths_of("RaftAdmin", "Await Forget")
    | paths_of("grpc.health.v1.Health", "Check List Watch")
    | paths_of("grpc.reflection.v1.ServerReflection", "ServerReflectionInfo")
    | paths_of("grpc.reflection.v1alpha.ServerReflection", "ServerReflectionInfo")
)
OPEN = FOR_OUTSIDERS | paths_of("RaftAdmin", "Barrier VerifyLeader")
OPEN |= paths_of("Distribution", "GetTimestamp GetRoute ListRoutes")
READS = paths_of("RawKV", "RawGet RawBatchGet RawScanAt RawLatestCommitTS") | paths_of("TransactionalKV", "Get Scan")
WRITES = paths_of("RawKV", "RawPut RawDelete RawBatchWrite")
WRITES |= paths_of("TransactionalKV", "Put Delete PreWrite Commit Rollback")
FOR_MEMBERS = (
    paths_of("RaftAdmin", "AddVoter AddNonvoter DemoteVoter RemoveServer LeadershipTransfer LeadershipTransferToServer")
    | paths_of("RaftAdmin", "Snapshot Shutdown AddLearner PromoteLearner TransferLeadership FinalizeUpgrade")
    | paths_of("RaftAdmin", "CorrectTime Defragment Digest RecordBackup RecordBackupResult RecordArchive")
    | {"elastickv.console.v1.Console/RecordReport"}
)
FOR_ADMINS = paths_of("RaftAdmin", "Backup Entries SetAccessKey DeleteAccessKey ListAccessKeys") | {
    "elastickv.console.v1.Console/Observe"
}
ALWAYS_REFUSED = {"RaftAdmin/ApplyLog"}
CHANGES = sorted(FOR_MEMBERS | FOR_ADMINS)


@pytest.fixture
def caller() -> list[str]:
    """The address from which the node receives its calls. Tests may replace it."""
    return ["192.0.2.7:4711"]


@pytest.fixture
async def node(caller: list[str]) -> AsyncIterator[Node]:
    async with grpc_node(secret=SECRET.encode, client=lambda _: caller[0]) as node:
        yield node


async def code_of(node: Node, path: str, token: str = "") -> grpc.StatusCode:
    metadata = (("authorization", f"Bearer {token}"),) if token else None
    try:
        if path in ("RaftAdmin/Backup", "RaftAdmin/Entries"):
            await anext(aiter(node.stream(path, metadata=metadata)))
        else:
            await node.call(path, metadata=metadata)
    except grpc.aio.AioRpcError as error:
        return error.code()
    return grpc.StatusCode.OK


@pytest.mark.parametrize("path", CHANGES)
async def test_protected_methods_need_the_secret(node: Node, caller: list[str], path: str) -> None:
    for token in ("", "guess", SECRET[:-1]):
        assert await code_of(node, path, token) is grpc.StatusCode.PERMISSION_DENIED
    assert await code_of(node, path, SECRET) is not grpc.StatusCode.PERMISSION_DENIED


async def is_admitted(node: Node, path: str, token: str) -> bool:
    """Send a request that cannot be parsed, so that an admitted call has no effect. A stream gets an empty request."""
    method = descriptor_pool.Default().FindMethodByName(path.replace("/", "."))
    request = b"" if method.server_streaming else b"\xff"
    call = node.channel.unary_stream(f"/{path}")(request, metadata=(("authorization", f"Bearer {token}"),), timeout=10)
    try:
        await call.read()
    except grpc.aio.AioRpcError as error:
        return error.code() is not grpc.StatusCode.PERMISSION_DENIED
    finally:
        call.cancel()
    return True


@pytest.mark.parametrize(
    ("address", "token", "expected"),
    [
        ("192.0.2.7:4711", "", OPEN),
        ("192.0.2.7:4711", "for-reading", OPEN | READS),
        ("192.0.2.7:4711", "for-writing", OPEN | READS | WRITES),
        ("127.0.0.1:4711", "", OPEN),
        ("192.0.2.7:4711", "for-administration", OPEN | READS | WRITES | FOR_MEMBERS | FOR_ADMINS),
    ],
)
async def test_each_kind_of_caller_may_call_exactly_its_methods(
    tmp_path: Path, address: str, token: str, expected: set[str]
) -> None:
    """The methods come from the .proto files, so a new method fails here until one of the sets above has it."""
    file = tmp_path / "tokens"
    file.write_text("for-reading read\nfor-writing write\nfor-administration admin\n")
    async with grpc_node(tokens_file=file, secret=SECRET.encode, client=lambda _: address) as node:
        await assert_admitted_to(node, expected, token)


async def assert_admitted_to(node: Node, expected: set[str], token: str = "") -> None:
    services = [descriptor for descriptor, _, _ in node.server._services]
    paths = {f"{service.full_name}/{name}" for service in services for name in service.methods_by_name}
    assert {path for path in paths - ALWAYS_REFUSED if await is_admitted(node, path, token)} == expected & paths


@pytest.mark.parametrize(
    ("address", "token", "expected"),
    [
        ("192.0.2.7:4711", "", FOR_OUTSIDERS),
        ("", "", FOR_OUTSIDERS),  # the client has left, so its address is not known any more
        ("10.9.9.9:4711", "", OPEN | READS | WRITES),
        ("127.0.0.1:4711", "", OPEN | READS | WRITES | FOR_MEMBERS),
        ("192.0.2.7:4711", SECRET, OPEN | READS | WRITES | FOR_MEMBERS | FOR_ADMINS),
    ],
)
async def test_without_tokens_the_address_decides(address: str, token: str, expected: set[str]) -> None:
    mode = ProtectedMode(Machines(list))
    async with grpc_node(secret=SECRET.encode, client=lambda _: address, protected_mode=mode) as node:
        await assert_admitted_to(node, expected, token)


async def test_the_credentials_of_another_api_end_the_trust_in_members() -> None:
    async with grpc_node(secret=SECRET.encode, other_credentials=lambda: True) as node:
        await assert_admitted_to(node, OPEN | READS | WRITES)
        with pytest.raises(grpc.aio.AioRpcError, match=r"the cluster has credentials.*--raftDataDir"):
            await node.call("RaftAdmin/AddLearner", id="n9", address="h:9")


async def test_a_follower_that_lags_behind_does_not_trust_members(node: Node) -> None:
    """The leader does not know the question, like one of release 0.7.0."""
    del node.server._node_calls.handlers[HAS_CREDENTIALS.path]
    applied = []

    async def catch_up(*, timeout: float | None = None) -> None:
        applied.append("password")

    async with follower_of(node, secret=SECRET.encode, other_credentials=lambda: bool(applied)) as follower:
        follower.store.read_barrier = catch_up
        with pytest.raises(grpc.aio.AioRpcError, match="the cluster has credentials"):
            await follower.call("RaftAdmin/AddVoter", id="n9", address="h:9")
    assert node.control.calls == []


async def test_a_node_without_a_leader_does_not_trust_members() -> None:
    async with grpc_node(store=leaderless_store(), secret=SECRET.encode, request_timeout=0.05) as node:
        with pytest.raises(grpc.aio.AioRpcError, match=r"only if the leader confirms.*--raftDataDir"):
            await node.call("RaftAdmin/Snapshot")
        assert await code_of(node, "RaftAdmin/Snapshot", SECRET) is grpc.StatusCode.OK


@pytest.mark.parametrize("declare", [lambda run: run, lambda run: Rpc(run, None)], ids=["function", "no callers"])
async def test_a_node_does_not_start_with_a_method_that_declares_no_callers(
    monkeypatch: pytest.MonkeyPatch, declare: Any
) -> None:
    released = RawKv.methods
    monkeypatch.setattr(RawKv, "methods", lambda raw: {**released(raw), "RawErase": declare(raw.delete)})
    with pytest.raises(TypeError, match=r'^/RawKV/RawErase does not declare who may call it: .* "RawErase": Rpc\('):
        async with grpc_node():
            pass


async def test_not_even_the_secret_admits_to_a_method_without_a_declaration() -> None:
    context = Mock(invocation_metadata=lambda: (("authorization", f"Bearer {SECRET}"),))
    with pytest.raises(KvError, match="does not declare who may call it"):
        await Access(SECRET.encode, FakeControl(), lambda _: "127.0.0.1:4711", Mock(), Mock()).check(
            "/RawKV/RawErase", context
        )


async def test_the_error_explains_how_to_authenticate(node: Node, caller: list[str]) -> None:
    with pytest.raises(grpc.aio.AioRpcError, match="authorization: Bearer <secret>"):
        await node.call("RaftAdmin/Shutdown")


async def test_authorization_comes_before_parsing(node: Node, caller: list[str]) -> None:
    for token, code in (("", grpc.StatusCode.PERMISSION_DENIED), (SECRET, grpc.StatusCode.INVALID_ARGUMENT)):
        call = node.channel.unary_unary("/RaftAdmin/TransferLeadership", None, None)
        with pytest.raises(grpc.aio.AioRpcError) as caught:
            await call(b"\xff", metadata=(("authorization", f"Bearer {token}"),))
        assert caught.value.code() is code


async def test_methods_that_change_nothing_need_no_secret(node: Node, caller: list[str]) -> None:
    for name in (
        "Leader",
        "GetConfiguration",
        "Configuration",
        "Status",
        "State",
        "Stats",
        "LastIndex",
        "VerifyLeader",
    ):
        assert await code_of(node, f"RaftAdmin/{name}") is grpc.StatusCode.OK
    assert await code_of(node, "grpc.health.v1.Health/Check") is grpc.StatusCode.OK
    assert await code_of(node, "RawKV/RawGet") is not grpc.StatusCode.PERMISSION_DENIED


async def test_members_and_this_machine_need_no_secret(node: Node, caller: list[str]) -> None:
    status = node.control.status()
    node.control.current = replace(
        status, members=tuple(replace(one, address="192.0.2.44:50051") for one in status.members)
    )
    for address, allowed in (
        ("127.0.0.5:4711", True),
        ("[::1]:4711", True),
        ("192.0.2.44:4711", True),
        ("[::ffff:192.0.2.44]:4711", True),
        ("192.0.2.45:4711", False),
        ("[fe80::1%eth0]:4711", False),
        ("", False),  # a connection to the port of the gRPC server itself
    ):
        caller[0] = address
        refused = await code_of(node, "RaftAdmin/AddVoter") is grpc.StatusCode.PERMISSION_DENIED
        assert refused is not allowed, address


async def test_without_trust_in_members_all_callers_need_the_secret() -> None:
    async with grpc_node(secret=SECRET.encode, trust_members=False) as node:
        assert await code_of(node, "RaftAdmin/AddVoter") is grpc.StatusCode.PERMISSION_DENIED
        assert await code_of(node, "RaftAdmin/AddVoter", SECRET) is not grpc.StatusCode.PERMISSION_DENIED


async def test_a_node_calls_another_without_sending_the_secret(node: Node, caller: list[str]) -> None:
    credentials = node.server._access.credentials
    path = "/RaftAdmin/Snapshot"
    [(_, bearer)] = credentials(path)
    token = bearer.removeprefix("Bearer ")
    assert SECRET not in token
    assert await code_of(node, path[1:], token) is grpc.StatusCode.OK
    assert await code_of(node, "RaftAdmin/Shutdown", token) is grpc.StatusCode.PERMISSION_DENIED
    assert credentials("/RaftAdmin/Status") == ()


async def test_the_client_for_administrators(node: Node, caller: list[str]) -> None:
    def add(secret: str, timeout: float = 10) -> int:
        with AdminClient(node.address, timeout, secret) as client:
            return client.change(pb.AddVoterRequest(id="n5", address="h:5"))

    assert await asyncio.to_thread(add, SECRET) == 43
    with pytest.raises(AdminError, match=r"^AddVoter is refused to strangers"):
        await asyncio.to_thread(add, "")
    node.control.fault = KvError(Fault.CONFLICT, "another change is pending")
    with pytest.raises(AdminError, match=r"^another change is pending$"):
        await asyncio.to_thread(add, SECRET)
    node.control.gate = asyncio.Event()
    with pytest.raises(AdminError, match=r"^no answer in time$"):
        await asyncio.to_thread(add, SECRET, 0.5)


async def test_a_follower_checks_the_caller_before_it_forwards_a_change(node: Node, caller: list[str]) -> None:
    async with follower_of(node, secret=SECRET.encode, client=lambda _: caller[0]) as follower:
        change: dict[str, Any] = {"id": "n3", "address": "h:3"}
        with pytest.raises(grpc.aio.AioRpcError, match="refused to strangers"):
            await follower.call("RaftAdmin/AddVoter", **change)
        assert node.control.calls == []
        future = await follower.call("RaftAdmin/AddVoter", metadata=(("authorization", f"Bearer {SECRET}"),), **change)
        response = await follower.call("RaftAdmin/Await", operation_token=future.operation_token)
        assert (response.error, response.index) == ("", 43)


async def test_no_token_is_valid_before_there_is_a_secret(caller: list[str]) -> None:
    async with grpc_node(store=FakeStore(), secret=bytes, client=lambda _: caller[0]) as node:
        for token in ("", " "):
            assert await code_of(node, "RaftAdmin/Shutdown", token) is grpc.StatusCode.PERMISSION_DENIED


@pytest.mark.parametrize(
    ("peer", "client"), [("ipv4:10.0.0.1:4711", "10.0.0.1:4711"), ("ipv6:%5B::1%5D:4711", "[::1]:4711")]
)
def test_addresses_of_clients_that_are_connected_directly(peer: str, client: str) -> None:
    assert client_of_grpc(peer) == client


@pytest.mark.parametrize("path", ["RaftAdmin/Backup", "RaftAdmin/Entries"])
async def test_methods_that_return_all_data_need_the_secret_on_every_machine(
    node: Node, caller: list[str], path: str
) -> None:
    caller[0] = "127.0.0.1:4711"
    assert await code_of(node, path) is grpc.StatusCode.PERMISSION_DENIED
    assert await code_of(node, path, SECRET) is grpc.StatusCode.OK


@pytest.mark.parametrize(
    ("token", "roles", "allowed"),
    [
        ("", set(), ""),
        ("unknown", set(), ""),
        ("for-reading", set(), "RawGet"),
        ("for-writing", set(), "RawGet RawPut"),
        ("for-administration", set(), "RawGet RawPut Snapshot"),
        (SECRET, set(), "RawGet RawPut Snapshot"),
        ("", {"read"}, "RawGet"),
        ("", {"write"}, "RawGet RawPut"),
        ("", {"admin"}, "RawGet RawPut Snapshot"),
    ],
)
async def test_clients_have_the_role_of_their_token_or_certificate(
    tmp_path: Path, token: str, roles: set[str], allowed: str
) -> None:
    file = tmp_path / "tokens"
    file.write_text("for-reading read\n# comment\nfor-writing write\nfor-administration admin\n")
    where: Any = {"secret": SECRET.encode, "client": lambda _: "192.0.2.7:4711"}
    async with grpc_node(tokens_file=file, certificate=lambda _: Certificate(roles=frozenset(roles)), **where) as node:
        refused = grpc.StatusCode.PERMISSION_DENIED
        paths = ("RawKV/RawGet", "RawKV/RawPut", "RaftAdmin/Snapshot")
        found = [path.partition("/")[2] for path in paths if await code_of(node, path, token) is not refused]
        assert found == allowed.split()
        for path in ("RaftAdmin/Leader", "Distribution/GetTimestamp"):
            assert await code_of(node, path, token) is grpc.StatusCode.OK


@pytest.mark.parametrize(
    ("token", "certificate", "who"),
    [
        ("", Certificate(), ("member", None)),
        (SECRET, Certificate(), ("cluster secret", None)),
        ("for-administration", Certificate(), ("admin", None)),
        ("", Certificate(("admin.shop", "alice"), frozenset({"admin"})), ("admin", "admin.shop, alice")),
    ],
)
async def test_the_audit_log_shows_who_has_called(
    tmp_path: Path, caplog: pytest.LogCaptureFixture, token: str, certificate: Certificate, who: tuple[str, str | None]
) -> None:
    file = tmp_path / "tokens"
    file.write_text("for-administration admin\n")
    tokens = file if token else None
    async with grpc_node(tokens_file=tokens, secret=SECRET.encode, certificate=lambda _: certificate) as node:
        assert await code_of(node, "RaftAdmin/Snapshot", token) is grpc.StatusCode.OK
    (line,) = [vars(one) for one in caplog.records if one.name == "elastickv.audit"]
    assert (line["role"], line.get("certificate")) == who
    assert not token or token not in str(line)


@pytest.mark.parametrize("method", ["Backup", "Entries"])
async def test_a_stream_is_in_the_audit_log_when_it_begins(
    node: Node, caplog: pytest.LogCaptureFixture, method: str
) -> None:
    for token, recorded in (("guess", []), (SECRET, [method])):
        await code_of(node, f"RaftAdmin/{method}", token)
        assert [one.message for one in caplog.records if one.name == "elastickv.audit"] == recorded


@pytest.mark.parametrize(("fault", "outcomes"), [(Fault.OUTCOME_UNKNOWN, ["unknown"]), (Fault.CONFLICT, [])])
async def test_a_change_that_may_take_effect_is_in_the_audit_log(
    node: Node, caplog: pytest.LogCaptureFixture, monkeypatch: pytest.MonkeyPatch, fault: Fault, outcomes: list[str]
) -> None:
    async def fail(*_: object, **__: object) -> None:
        raise KvError(fault)

    monkeypatch.setattr(node.store, "execute", fail)
    assert await code_of(node, "RaftAdmin/RecordBackup", SECRET) is not grpc.StatusCode.OK
    assert [vars(one)["outcome"] for one in caplog.records if one.name == "elastickv.audit"] == outcomes


@pytest.mark.parametrize("line", ["hidden", "hidden owner", "hidden read write"])
def test_a_file_with_tokens_that_is_not_valid(tmp_path: Path, line: str) -> None:
    file = tmp_path / "tokens"
    file.write_text(f"# comment\n{line}\n")
    with pytest.raises(UsageError, match="line 2 is not") as error:
        read_tokens(file)
    assert "hidden" not in str(error.value)
