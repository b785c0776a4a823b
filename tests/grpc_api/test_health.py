import asyncio
from typing import Any, cast

import grpc
import grpc.aio
import pytest
from grpc_health.v1.health_pb2 import HealthCheckRequest, HealthCheckResponse

from elastickv.grpc_api.health import Health
from elastickv.kv.ports import Leader
from elastickv.problems import Code, Problem
from tests.kit.clusters.grpc_node import Node, grpc_node
from tests.kit.event_loop import pass_time
from tests.kit.eventually import eventually
from tests.kit.fakes.control import FakeControl
from tests.kit.fakes.store import FakeStore

SERVING, NOT_SERVING = HealthCheckResponse.SERVING, HealthCheckResponse.NOT_SERVING
CHECK, WATCH, LIST = (f"grpc.health.v1.Health/{name}" for name in ("Check", "Watch", "List"))


def follow(node: Node) -> None:
    node.store.serving = False
    node.store.known_leader = Leader("n2", "10.0.0.12:50051")
    node.control.become(role="follower", leader_id="n2", last_contact_seconds=0.1)


async def states(node: Node) -> dict[str, bool]:
    statuses = (await node.call(LIST)).statuses
    return {name: response.status == SERVING for name, response in statuses.items()}


async def test_a_serving_leader(node: Node) -> None:
    assert all((await states(node)).values())


async def test_a_follower_can_serve_but_is_not_the_leader(node: Node) -> None:
    follow(node)
    assert await states(node) == {
        "": True,
        "Distribution": True,
        "RaftAdmin": True,
        "grpc.health.v1.Health": True,
        "RawKV": False,
        "TransactionalKV": False,
        "quis.RaftLeader": False,
    }


async def test_a_leader_that_has_not_applied_its_first_entry(node: Node) -> None:
    node.store.serving = False
    assert not (await states(node))["quis.RaftLeader"]


@pytest.mark.parametrize(
    "changes",
    [
        {"leader_id": "", "leader_address": ""},
        {"last_contact_seconds": 60.0},
        {"last_contact_seconds": None},
        {"problem": Problem(Code.AMNESIAC, "amnesiac: this voter lost its disk")},
        {"members": ()},
        {"role": "shutdown"},
    ],
)
async def test_a_node_that_cannot_serve(node: Node, changes: dict[str, object]) -> None:
    follow(node)
    node.control.become(**changes)
    assert not (await states(node))[""]
    assert (await states(node))["RaftAdmin"]


async def test_check(node: Node) -> None:
    assert (await node.call(CHECK)).status == SERVING
    assert (await node.call(CHECK, service="quis.RaftLeader")).status == SERVING
    with pytest.raises(grpc.aio.AioRpcError) as caught:
        await node.call(CHECK, service="Nothing")
    assert caught.value.code() is grpc.StatusCode.NOT_FOUND


async def test_watch_sends_the_status_and_each_change(node: Node, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(node.server._health, "_poll_seconds", 60)  # the watch must react to the reports
    watch = node.stream(WATCH, service="quis.RaftLeader")
    assert (await watch.read()).status == SERVING
    follow(node)
    assert (await asyncio.wait_for(watch.read(), 8)).status == NOT_SERVING
    node.store.serving = True
    node.control.become(role="leader")
    assert (await watch.read()).status == SERVING
    watch.cancel()


async def test_watch_notices_changes_that_are_not_reported(node: Node) -> None:
    watch = node.stream(WATCH, service="RawKV")
    assert (await watch.read()).status == SERVING
    node.store.serving = False
    assert (await asyncio.wait_for(watch.read(), 8)).status == NOT_SERVING
    watch.cancel()


async def test_watching_an_unknown_service_is_no_error(node: Node) -> None:
    watch = node.stream(WATCH, service="Nothing")
    assert (await watch.read()).status == HealthCheckResponse.SERVICE_UNKNOWN
    await pass_time(1)
    await node.call("grpc.health.v1.Health/Check")  # its reply comes after an end of the stream
    assert not watch.done()
    assert len(node.control.callbacks) == 1
    watch.cancel()


async def test_a_cancelled_watch_is_removed(node: Node) -> None:
    watch = node.stream(WATCH)
    await watch.read()
    assert len(node.control.callbacks) == 1
    watch.cancel()
    await eventually(lambda: not node.control.callbacks)


async def test_a_node_that_will_stop_reports_not_serving_and_continues_to_serve(node: Node) -> None:
    watch = node.stream(WATCH)
    assert (await watch.read()).status == SERVING
    node.server.drain()
    assert (await watch.read()).status == NOT_SERVING
    for service in ("", "RawKV", "RaftAdmin"):
        assert (await node.call(CHECK, service=service)).status == NOT_SERVING
    watch.cancel()


async def test_stop_reports_not_serving_and_ends_the_watch() -> None:
    async with grpc_node() as node:
        watch = aiter(node.stream(WATCH))
        assert (await anext(watch)).status == SERVING
        stop = asyncio.create_task(node.server.stop(5))
        assert (await anext(watch)).status == NOT_SERVING
        assert [message async for message in watch] == []
        await asyncio.wait_for(stop, 8)


async def test_a_watch_that_is_sending_when_the_node_stops_reports_not_serving() -> None:
    health = Health(FakeStore(), FakeControl(), lambda: True)
    watch = health.watch(HealthCheckRequest(), cast(Any, None))
    assert (await anext(watch)).status == SERVING
    health.stop()
    assert [message.status async for message in watch] == [NOT_SERVING]
