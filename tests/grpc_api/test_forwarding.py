"""Forwarding of gRPC calls from a follower to its leader, which are two real servers."""

from __future__ import annotations

import asyncio
import time
from collections.abc import AsyncIterator
from typing import Any

import grpc
import grpc.aio
import pytest

from elastickv.admin.client import AdminError
from elastickv.errors import Fault, KvError
from elastickv.grpc_api.calls import HOP_KEY
from elastickv.grpc_api.errors import STATUS, Relayed, trailers
from elastickv.grpc_api.forwarding import MAX_CHANNELS, Forwarder, _translate
from elastickv.kv.ports import Leader
from elastickv.pb.console_pb2 import ObserveRequest
from elastickv.thresholds import THRESHOLDS
from tests.kit.clusters.grpc_node import Node, follower_of, grpc_node, refused
from tests.kit.event_loop import pass_time
from tests.kit.eventually import eventually
from tests.kit.fakes.network import FakeNetwork
from tests.kit.ports import free_port

HOP = ((HOP_KEY, "1"),)


@pytest.fixture(params=["link", "older"])
async def networks(request) -> tuple[FakeNetwork, FakeNetwork]:
    """Those of the follower and the leader."""
    near, far = FakeNetwork("n1"), FakeNetwork("n2")
    near.older = {"n3"} if request.param == "link" else {"n2", "n3"}
    near.connect(far)
    return near, far


@pytest.fixture
async def leader(networks) -> AsyncIterator[Node]:
    async with grpc_node(network=networks[1]) as node:
        yield node


@pytest.fixture
async def follower(leader: Node, networks) -> AsyncIterator[Node]:
    async with grpc_node(store=follower_of(leader), network=networks[0]) as node:
        yield node


over_a_link = pytest.mark.parametrize("networks", ["link"], indirect=True)


@over_a_link
async def test_a_link_needs_no_address_and_has_no_limits_of_clients(networks) -> None:
    THRESHOLDS.channel_piece_bytes = 7
    store = follower_of(None)
    store.known_leader = Leader("n2", f"127.0.0.1:{free_port()}")
    async with (
        grpc_node(network=networks[1], max_concurrent_requests=1) as leader,
        grpc_node(store=store, network=networks[0]) as follower,
    ):
        leader.store.gate, before = asyncio.Event(), leader.store.executions
        calls = asyncio.gather(*(follower.call("RawKV/RawPut", key=b"k", value=b"\n" * 50) for _ in range(3)))
        await eventually(lambda: leader.store.executions > before + 2)
        leader.store.gate.set()
        assert all(put.success for put in await calls)


@over_a_link
async def test_a_silent_link_ends_a_call_and_gets_no_other(leader: Node, follower: Node, networks) -> None:
    leader.store.gate, before = asyncio.Event(), leader.store.executions
    call = asyncio.create_task(follower.call("RawKV/RawPut", key=b"k", timeout=3600))
    await eventually(lambda: leader.store.executions > before)
    networks[0].silence(networks[1], 10)
    assert (await refused(call)).code() is grpc.StatusCode.UNKNOWN
    with pytest.raises(KvError, match="cannot be reached"):
        await follower.server.console.transfer_leadership(follower.store.known_leader, "n1", 0, 10)


@over_a_link
async def test_a_call_over_a_link_needs_the_secret(leader: Node, follower: Node) -> None:
    with pytest.raises(AdminError, match="refused to strangers"):
        await follower.server.console.ask(follower.store.known_leader, ObserveRequest(), 10)


@pytest.mark.parametrize("variable", ["http_proxy", "https_proxy", "grpc_proxy"])
async def test_proxy_variables_are_ignored(follower: Node, monkeypatch: pytest.MonkeyPatch, variable: str) -> None:
    await follower.call("RaftAdmin/Status")  # the test's own channel connects without the proxy
    monkeypatch.setenv(variable, f"http://127.0.0.1:{free_port()}")
    for name in ("no_proxy", "no_grpc_proxy"):
        monkeypatch.delenv(name, raising=False)
    assert (await follower.call("RawKV/RawPut", key=b"k", value=b"v")).success


async def test_every_call_works_on_a_follower(leader: Node, follower: Node) -> None:
    put = await follower.call("RawKV/RawPut", key=b"k", value=b"v" * 1_000_000)
    assert (put.success, put.commit_index) == (True, 90)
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
async def test_errors_of_the_leader_are_passed_on(leader: Node, follower: Node, fault: Fault) -> None:
    leader.store.fault = KvError(fault, "because")
    error = await refused(follower.call("RawKV/RawPut", key=b"k"))
    assert (error.code(), error.details()) == (STATUS[fault], "because")
    assert leader.store.engine.data == {}


async def test_an_error_about_history_is_passed_on(follower: Node) -> None:
    error = await refused(follower.call("RawKV/RawGet", key=b"k", ts=1))
    assert error.code() is grpc.StatusCode.FAILED_PRECONDITION
    metadata: Any = error.trailing_metadata()
    assert dict(metadata)["elastickv-fault"] == "COMPACTED"


async def test_a_forwarded_call_is_not_forwarded_again(leader: Node, follower: Node) -> None:
    error = await refused(follower.call("RawKV/RawPut", key=b"k", metadata=HOP))
    assert error.code() is grpc.StatusCode.FAILED_PRECONDITION
    metadata: Any = error.trailing_metadata()
    assert dict(metadata)["leader-address"] == leader.address
    assert leader.store.engine.data == {}


async def test_two_followers_that_take_each_other_for_the_leader() -> None:
    async with (
        grpc_node(store=follower_of(None), request_timeout=60) as one,
        grpc_node(store=follower_of(one)) as other,
    ):
        one.store.known_leader = Leader("n2", other.address)
        started = time.monotonic()
        call = asyncio.create_task(one.call("RawKV/RawPut", key=b"k", timeout=None))
        await eventually(lambda: len(other.finished) >= 5, timeout=30, pause=0)
        assert time.monotonic() - started > 0.1, "there are pauses between the attempts"
        # The deadline passes while a refusal is on its way. An attempt that it cuts off would have an unknown outcome.
        asyncio.get_running_loop().skipped += 60
        assert (await refused(call)).code() is grpc.StatusCode.UNAVAILABLE
        assert (len(one.finished), len(other.finished)) == (1, 5)


async def test_a_call_is_repeated_when_the_leader_has_not_logged_it(leader: Node, follower: Node) -> None:
    leader.store.fault = KvError(Fault.NOT_LEADER)
    await follower.call("RawKV/RawPut", key=b"k", value=b"v")
    assert leader.finished == [("/RawKV/RawPut", "FAILED_PRECONDITION"), ("/RawKV/RawPut", "OK")]


async def test_a_follower_that_becomes_the_leader_executes_the_call(leader: Node, follower: Node) -> None:
    leader.store.change(serving=False, leader=None)
    call = asyncio.create_task(follower.call("RawKV/RawPut", key=b"k", value=b"v"))
    await eventually(lambda: leader.finished)
    follower.store.serving = True
    await call
    assert follower.store.engine.data != {}


async def test_a_write_is_not_repeated_after_it_was_sent(leader: Node, follower: Node) -> None:
    leader.store.gate = asyncio.Event()
    before = leader.store.executions
    call = asyncio.create_task(follower.call("RawKV/RawPut", key=b"k", value=b"v"))
    await eventually(lambda: leader.store.executions > before)
    async with grpc_node() as successor:
        follower.store.known_leader = Leader("n3", successor.address)
        await leader.server.stop(0)
        error = await refused(call)
        assert error.code() is grpc.StatusCode.UNKNOWN
        assert "outcome unknown" in (error.details() or "")
        assert successor.finished == []


async def test_a_read_is_repeated_when_the_call_fails(leader: Node, follower: Node) -> None:
    leader.store.gate = asyncio.Event()
    before = leader.store.executions
    call = asyncio.create_task(follower.call("RawKV/RawGet", key=b"k"))
    await eventually(lambda: leader.store.executions > before)
    async with grpc_node() as successor:
        await successor.call("RawKV/RawPut", key=b"k", value=b"v")
        follower.store.known_leader = Leader("n3", successor.address)
        await leader.server.stop(0)
        assert (await call).value == b"v"


async def test_a_read_has_time_for_another_leader_when_the_first_is_silent(leader: Node, follower: Node) -> None:
    leader.store.gate = asyncio.Event()
    async with grpc_node() as successor:
        before = leader.store.executions
        call = asyncio.create_task(follower.call("RawKV/RawGet", key=b"k", timeout=4))
        await eventually(lambda: leader.store.executions > before)
        follower.store.known_leader = Leader("n3", successor.address)
        assert not (await call).exists
    leader.store.gate.set()


async def test_a_write_is_repeated_when_there_was_no_connection(leader: Node) -> None:
    store = follower_of(None)
    store.known_leader = Leader("n9", f"127.0.0.1:{free_port()}")
    async with grpc_node(store=store, request_timeout=5) as follower:
        call = asyncio.create_task(follower.call("RawKV/RawPut", key=b"k", value=b"v"))
        await eventually(lambda: follower.server._forwarder._channels)
        store.change(serving=False, leader=Leader("n2", leader.address))
        await call
    assert (await leader.call("RawKV/RawGet", key=b"k")).exists


async def test_a_call_waits_for_a_leader(leader: Node) -> None:
    store = follower_of(None)
    async with grpc_node(store=store) as follower:
        call = asyncio.create_task(follower.call("RawKV/RawPut", key=b"k", value=b"v"))
        await eventually(lambda: store._changed._waiters)
        store.change(serving=False, leader=Leader("n2", leader.address))
        await call


@pytest.mark.parametrize(("timeout", "limit"), [(None, 50), (100, 90)])
async def test_without_a_leader_a_call_fails_at_its_deadline(timeout: float | None, limit: float, monkeypatch) -> None:
    monkeypatch.setattr("elastickv.grpc_api.calls.DEADLINE_MARGIN_SECONDS", 10)
    store = follower_of(None)
    async with grpc_node(store=store, request_timeout=50) as follower:
        for method in ("RawPut", "RawGet"):
            call = asyncio.create_task(follower.call(f"RawKV/{method}", key=b"k", timeout=timeout))
            await eventually(lambda: store._changed._waiters)
            await pass_time(limit - 20)
            assert store._changed._waiters
            await pass_time(22)
            assert not store._changed._waiters
            assert (await refused(call)).code() is grpc.StatusCode.UNAVAILABLE


async def test_a_leader_that_cannot_be_reached_is_no_quorum() -> None:
    store = follower_of(None)
    store.known_leader = Leader("n9", f"127.0.0.1:{free_port()}")
    async with grpc_node(store=store, request_timeout=0.4) as follower:
        error = await refused(follower.call("RawKV/RawPut", key=b"k", timeout=None))
        assert error.code() is grpc.StatusCode.UNAVAILABLE
        assert "cannot be reached" in (error.details() or "")


async def test_a_closed_forwarder_refuses_calls() -> None:
    store = follower_of(None)
    store.known_leader = Leader("n9", f"127.0.0.1:{free_port()}")
    async with grpc_node(store=store) as follower:
        await follower.server._forwarder.close()
        error = await refused(follower.call("RawKV/RawGet", key=b"k"))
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
