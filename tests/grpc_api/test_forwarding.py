"""Forwarding of gRPC calls from a follower to its leader, which are two real servers."""

from __future__ import annotations

import asyncio
from collections.abc import AsyncIterator
from typing import Any
from unittest.mock import Mock

import grpc
import grpc.aio
import pytest

from elastickv.admin.client import AdminError
from elastickv.errors import Fault, KvError
from elastickv.grpc_api.calls import HOP_KEY
from elastickv.grpc_api.errors import STATUS, Relayed, trailers
from elastickv.grpc_api.forwarding import MAX_CHANNELS, Forwarder, Method, _translate
from elastickv.kv.ports import Leader
from elastickv.kv.raw_kv import transactions
from elastickv.pb import rawkv_pb2 as pb
from elastickv.pb.console_pb2 import ObserveRequest
from elastickv.thresholds import THRESHOLDS
from tests.kit.clusters.grpc_node import Node, follower_of, grpc_node, leaderless_store, refused
from tests.kit.event_loop import pass_time
from tests.kit.eventually import eventually
from tests.kit.fakes.network import FakeNetwork
from tests.kit.ports import free_port


@pytest.fixture
async def leader() -> AsyncIterator[Node]:
    async with grpc_node() as node:
        yield node


@pytest.fixture
async def follower(leader: Node) -> AsyncIterator[Node]:
    async with follower_of(leader, request_timeout=10) as node:
        yield node


def follow(follower: Node, leader: Node) -> None:
    """Let the follower apply the first entry of a new leader."""
    follower.network.connect(leader.network)
    leader.store.applied.term = follower.store.applied.term = follower.store.applied.term + 1
    follower.store.change(serving=False, leader=leader.as_leader)
    follower.relay.client.check_soon()


async def held_call(leader: Node, follower: Node, method: str, **fields: Any) -> asyncio.Task[Any]:
    """Return a forwarded call that the leader has executed, but not confirmed."""
    await follower.call("RawKV/RawGet", key=b"k")  # opens the stream
    leader.store.hold_reads = True
    call = asyncio.create_task(follower.call(f"RawKV/{method}", **fields))
    await eventually(lambda: leader.store.tickets)
    return call


# data


async def test_every_call_works_on_a_follower(leader: Node, follower: Node) -> None:
    put = await follower.call("RawKV/RawPut", key=b"k", value=b"v" * 1_000_000)
    assert (put.success, put.commit_index) == (True, leader.store.applied.index)
    assert len((await leader.call("RawKV/RawGet", key=b"k")).value) == 1_000_000
    assert len((await follower.call("RawKV/RawGet", key=b"k")).value) == 1_000_000
    assert [pair.key for pair in (await follower.call("RawKV/RawScanAt", limit=5)).kv] == [b"k"]
    assert (await follower.call("RawKV/RawLatestCommitTS", key=b"k")).exists
    stamp = (await follower.call("Distribution/GetTimestamp")).timestamp
    assert stamp == leader.store.view.last_timestamp
    assert (await follower.call("RawKV/RawDelete", key=b"k")).success
    assert not (await follower.call("RawKV/RawGet", key=b"k")).exists
    assert follower.store.engine.data == {}


@pytest.mark.parametrize("fault", [Fault.DISK_FULL, Fault.OUTCOME_UNKNOWN, Fault.OVERLOAD, Fault.INTERNAL])
async def test_errors_of_the_leader_are_passed_on(leader: Node, follower: Node, fault: Fault, monkeypatch) -> None:
    monkeypatch.setattr(transactions, "admit_write", Mock(side_effect=KvError(fault, "because")))
    error = await refused(follower.call("RawKV/RawPut", key=b"k"))
    assert (error.code(), error.details()) == (STATUS[fault], "because")
    assert leader.store.engine.data == {}


async def test_an_error_about_history_is_passed_on(follower: Node) -> None:
    error = await refused(follower.call("RawKV/RawGet", key=b"k", ts=1))
    assert error.code() is grpc.StatusCode.FAILED_PRECONDITION
    metadata: Any = error.trailing_metadata()
    assert dict(metadata)["elastickv-fault"] == "COMPACTED"


@pytest.mark.parametrize("path", ["RawKV/RawPut", "RaftAdmin/CorrectTime"])
async def test_a_client_cannot_pass_for_a_node_that_forwards(leader: Node, follower: Node, path: str) -> None:
    fields = {"key": b"k"} if path == "RawKV/RawPut" else {}
    await follower.call(path, metadata=((HOP_KEY, "1"),), **fields)
    assert leader.store.engine.data or leader.control.calls
    assert (follower.measured, leader.measured) == ([f"/{path}"], [])


async def test_a_data_call_over_a_link_is_executed(leader: Node, follower: Node) -> None:
    """A new node of release 0.7.0 forwards in this way until it has learned the format of its cluster."""
    put = Method("/RawKV/RawPut", pb.RawPutResponse, write=True)
    assert (await follower.server._forwarder.send(put, pb.RawPutRequest(key=b"k"), leader.as_leader, 10)).success
    assert (await leader.call("RawKV/RawGet", key=b"k")).exists


async def test_a_large_forwarded_write_gets_a_log_entry_of_its_own(leader: Node, follower: Node) -> None:
    await follower.call("RawKV/RawGet", key=b"k")  # opens the stream
    view, proposed = leader.store.view, []
    view.most_bytes, view.propose_now = 10_000, lambda: proposed.append(list(view.forming.puts))
    view.put(b"earlier", bytes(2000))
    await follower.call("RawKV/RawPut", key=b"k", value=bytes(9000))
    assert proposed == [[b"earlier"]]


async def test_a_follower_that_becomes_the_leader_executes_the_call(leader: Node, follower: Node) -> None:
    leader.store.change(serving=False, leader=follower.as_leader)
    call = asyncio.create_task(follower.call("RawKV/RawPut", key=b"k", value=b"v"))
    await eventually(lambda: follower.relay.client._waiting)
    follower.store.serving = True
    await call
    assert (leader.store.engine.data, follower.store.engine.data != {}) == ({}, True)


async def test_the_outcome_of_a_write_is_unknown_if_its_follower_is_cut_off(leader: Node, follower: Node) -> None:
    call = await held_call(leader, follower, "RawPut", key=b"k", timeout=None)
    follower.network.disconnect(leader.network)
    await pass_time(11)
    error = await refused(call)
    assert error.code() is grpc.StatusCode.UNKNOWN
    assert follower.relay.client.unknown["no_majority"] == 1


async def test_a_write_is_answered_from_the_log_after_a_lost_link(leader: Node, follower: Node) -> None:
    call = await held_call(leader, follower, "RawPut", key=b"k")
    follower.network.disconnect(leader.network)
    leader.store.tickets[0].release()
    assert (await call).success


@pytest.mark.parametrize("method", ["RawPut", "RawGet"])
async def test_a_call_that_is_not_in_the_log_goes_to_the_next_leader(leader: Node, follower: Node, method: str) -> None:
    call = await held_call(leader, follower, method, key=b"k")
    async with grpc_node(node_id="n3") as successor:
        await successor.call("RawKV/RawPut", key=b"k", value=b"v")
        follow(follower, successor)
        response = await call
        if method == "RawGet":
            assert response.value == b"v"
        else:
            assert (await successor.call("RawKV/RawGet", key=b"k")).value == b""


async def test_a_call_waits_for_a_leader(leader: Node, follower: Node) -> None:
    follower.store.change(serving=False, leader=None)
    call = asyncio.create_task(follower.call("RawKV/RawPut", key=b"k", value=b"v"))
    await eventually(lambda: follower.store._changed._waiters)
    follower.store.change(serving=False, leader=leader.as_leader)
    assert (await call).success


@pytest.mark.parametrize(("timeout", "limit"), [(None, 50), (100, 90)])
async def test_without_a_leader_a_call_fails_at_its_deadline(timeout: float | None, limit: float, monkeypatch) -> None:
    monkeypatch.setattr("elastickv.grpc_api.calls.DEADLINE_MARGIN_SECONDS", 10)
    store = leaderless_store()
    async with grpc_node(store=store, request_timeout=50) as follower:
        for method in ("RawPut", "RawGet"):
            call = asyncio.create_task(follower.call(f"RawKV/{method}", key=b"k", timeout=timeout))
            await eventually(lambda: store._changed._waiters)
            await pass_time(limit - 20)
            assert store._changed._waiters
            await pass_time(22)
            assert not store._changed._waiters
            assert (await refused(call)).code() is grpc.StatusCode.UNAVAILABLE


@pytest.mark.parametrize(
    ("path", "fields", "words"),
    [("RawKV/RawPut", {"key": b"k"}, "no leader"), ("RaftAdmin/CorrectTime", {}, "cannot be reached")],
)
async def test_a_leader_that_cannot_be_reached_is_no_quorum(leader: Node, path: str, fields: Any, words: str) -> None:
    async with follower_of(leader, request_timeout=0.4) as follower:
        follower.network.disconnect(leader.network)
        error = await refused(follower.call(path, timeout=None, **fields))
    assert error.code() is grpc.StatusCode.UNAVAILABLE
    assert words in (error.details() or "")


# administration


def correct_time(node: Node, **options: Any) -> asyncio.Task[Any]:
    return asyncio.create_task(node.call("RaftAdmin/CorrectTime", **options))


async def test_a_link_needs_no_address_and_has_no_limits_of_clients(monkeypatch: pytest.MonkeyPatch) -> None:
    THRESHOLDS.channel_piece_bytes = 7
    with monkeypatch.context() as patch:
        patch.setattr("elastickv.grpc_api.server.ADMIN_CALLS", 1)
        async with grpc_node() as leader:
            patch.undo()
            async with follower_of(leader) as follower:
                follower.store.known_leader = Leader("n2", f"127.0.0.1:{free_port()}")
                leader.control.gate = asyncio.Event()
                calls = asyncio.gather(*(correct_time(follower) for _ in range(3)))
                await eventually(lambda: len(leader.control.calls) == 3)
                leader.control.gate.set()
                assert [answer.unix_ms for answer in await calls] == [1000] * 3


async def test_a_silent_link_ends_a_call_and_gets_no_other(leader: Node, follower: Node) -> None:
    leader.control.gate = asyncio.Event()
    call = correct_time(follower, timeout=3600)
    await eventually(lambda: leader.control.calls)
    follower.network.silence(leader.network, 20)
    assert (await refused(call)).code() is grpc.StatusCode.UNKNOWN
    with pytest.raises(KvError, match="cannot be reached"):
        await follower.server.console.transfer_leadership(leader.as_leader, "n1", 0, 10)


async def test_a_call_over_a_link_needs_the_secret(leader: Node) -> None:
    async with follower_of(leader, secret=lambda: b"another") as follower:
        with pytest.raises(AdminError, match="refused to strangers"):
            await follower.server.console.ask(leader.as_leader, ObserveRequest(), 10)


@pytest.mark.parametrize("variable", ["http_proxy", "https_proxy", "grpc_proxy"])
async def test_a_call_without_a_link_ignores_proxy_variables(monkeypatch: pytest.MonkeyPatch, variable: str) -> None:
    monkeypatch.setenv(variable, f"http://127.0.0.1:{free_port()}")
    for name in ("no_proxy", "no_grpc_proxy"):
        monkeypatch.delenv(name, raising=False)
    async with grpc_node() as leader, grpc_node() as other:
        assert (await other.server.console.ask(leader.as_leader, ObserveRequest(), 10)).figures == b"{}"


async def test_a_change_is_repeated_when_the_leader_has_not_logged_it(leader: Node, follower: Node) -> None:
    leader.store.serving = False
    call = correct_time(follower)
    await eventually(lambda: leader.finished)
    leader.store.serving = True
    await call
    assert [leader.finished[0][1], leader.finished[-1][1]] == ["FAILED_PRECONDITION", "OK"]


async def test_a_change_is_not_repeated_after_it_was_sent(leader: Node, follower: Node) -> None:
    leader.control.gate = asyncio.Event()
    call = correct_time(follower)
    await eventually(lambda: leader.control.calls)
    async with grpc_node(node_id="n3") as successor:
        follow(follower, successor)
        await leader.server.stop(0)
        error = await refused(call)
        assert error.code() is grpc.StatusCode.UNKNOWN
        assert "outcome unknown" in (error.details() or "")
        assert successor.finished == []


async def test_a_closed_forwarder_refuses_calls(follower: Node) -> None:
    await follower.server._forwarder.close()
    error = await refused(correct_time(follower))
    assert error.code() is grpc.StatusCode.UNAVAILABLE
    assert "stopping" in (error.details() or "")


async def test_channels_are_kept_and_their_number_is_bounded() -> None:
    forwarder = Forwarder(FakeNetwork())
    first = forwarder._channel("127.0.0.1:1")
    assert forwarder._channel("127.0.0.1:1") is first
    for number in range(MAX_CHANNELS + 3):
        forwarder._channel(f"127.0.0.1:{number + 2}")
    assert len(forwarder._channels) == MAX_CHANNELS
    await forwarder.close()


def translated(code: grpc.StatusCode, fault: Fault | None = None) -> object:
    """Return the fault that a failed call means, or the status that is passed on."""
    metadata = trailers(KvError(fault)) if fault else ()
    error = _translate(
        Leader("n2", "h:2"), grpc.aio.AioRpcError(code, grpc.aio.Metadata(), grpc.aio.Metadata(*metadata), "why", None)
    )
    if isinstance(error, KvError):
        return error.fault
    assert isinstance(error, Relayed)
    return error.code


@pytest.mark.parametrize("fault", Fault)
def test_translation_of_faults(fault: Fault) -> None:
    like_not_leader = {Fault.NO_QUORUM, Fault.SHUTTING_DOWN}
    assert translated(STATUS[fault], fault) is (Fault.NOT_LEADER if fault in like_not_leader else fault)


@pytest.mark.parametrize("code", [code for code in grpc.StatusCode if code is not grpc.StatusCode.OK])
def test_translation_of_failed_calls(code: grpc.StatusCode) -> None:
    not_executed = {
        grpc.StatusCode.UNIMPLEMENTED,
        grpc.StatusCode.RESOURCE_EXHAUSTED,
        grpc.StatusCode.UNAUTHENTICATED,
        grpc.StatusCode.PERMISSION_DENIED,
    }
    assert translated(code) is (code if code in not_executed else Fault.OUTCOME_UNKNOWN)
