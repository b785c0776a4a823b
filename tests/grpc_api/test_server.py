"""The gRPC server: limits, unexpected errors, and shutdown."""

import asyncio
import time
from typing import Any
from unittest.mock import AsyncMock

import grpc
import grpc.aio
import pytest
from google.protobuf.descriptor_pb2 import FileDescriptorProto
from google.protobuf.descriptor_pool import DescriptorPool
from grpc_health.v1 import health_pb2

from elastickv.grpc_api.calls import CallLimit, service
from elastickv.kv.views.view import View
from elastickv.pb import rawkv_pb2
from tests.kit.clusters.grpc_node import grpc_node
from tests.kit.event_loop import until_idle
from tests.kit.eventually import eventually


async def test_health_and_administration_work_when_raw_kv_is_at_its_limit() -> None:
    async with grpc_node(max_concurrent_requests=16) as node:
        held = [await held_call(node) for _ in range(16)]
        with pytest.raises(grpc.aio.AioRpcError) as caught:
            await node.call("RawKV/RawGet", key=b"k")
        assert caught.value.code() is grpc.StatusCode.RESOURCE_EXHAUSTED
        await node.call("grpc.health.v1.Health/Check")
        await node.call("RaftAdmin/Leader")
        node.store.gate.set()
        await asyncio.gather(*held)
        await node.call("RawKV/RawGet", key=b"k")


async def test_an_unexpected_error_is_logged_and_not_returned(caplog: pytest.LogCaptureFixture) -> None:
    async with grpc_node() as node:

        async def execute(body: Any, *, timeout: float | None = None) -> Any:
            raise ZeroDivisionError("secret")

        node.store.execute = execute
        with pytest.raises(grpc.aio.AioRpcError) as caught:
            await node.call("RawKV/RawGet", key=b"k")
        assert caught.value.code() is grpc.StatusCode.INTERNAL
        details = caught.value.details() or ""
        assert "secret" not in details
        assert "Zero" not in details
        request = details.rsplit(" ", 1)[1]
        record = next(record for record in caplog.records if getattr(record, "request", "") == request)
        assert record.exc_info is not None
        assert node.finished == [("/RawKV/RawGet", "INTERNAL")]


async def test_unknown_methods_and_services_are_unimplemented() -> None:
    async with grpc_node() as node:
        for path in ("/RawKV/Nothing", "/Nothing/Get", "/RaftAdmin/Bootstrap"):
            with pytest.raises(grpc.aio.AioRpcError) as caught:
                await node.channel.unary_unary(path, bytes, bytes)(b"", timeout=5)
            assert caught.value.code() is grpc.StatusCode.UNIMPLEMENTED


async def test_a_message_over_the_limit_is_refused() -> None:
    async with grpc_node(max_message_bytes=4 << 20) as node:
        with pytest.raises(grpc.aio.AioRpcError) as caught:
            await node.call("RawKV/RawPut", key=b"k", value=b"x" * (5 << 20))
        assert caught.value.code() is grpc.StatusCode.RESOURCE_EXHAUSTED


async def test_calls_are_counted_by_method_and_status() -> None:
    async with grpc_node() as node:
        await node.call("RawKV/RawPut", key=b"k")
        with pytest.raises(grpc.aio.AioRpcError):
            await node.call("RawKV/RawPut")
        assert node.finished == [("/RawKV/RawPut", "OK"), ("/RawKV/RawPut", "INVALID_ARGUMENT")]


async def held_call(node):
    """Return a call that has arrived, and waits for the gate of the store."""
    await eventually(lambda: node.store.executions)  # the purge
    node.store.gate, before = node.store.gate or asyncio.Event(), node.store.executions
    call = asyncio.create_task(node.call("RawKV/RawPut", key=b"k", value=b"v"))
    await eventually(lambda: node.store.executions > before, pause=0.001)
    return call


async def test_stop_lets_calls_in_progress_finish() -> None:
    async with grpc_node() as node:
        call = await held_call(node)
        stop = asyncio.create_task(node.server.stop(30))
        await until_idle()
        node.store.gate.set()
        assert (await call).success
        await stop


async def test_stop_cancels_calls_after_the_grace_period(report_time) -> None:
    async with grpc_node() as node:
        call = await held_call(node)
        started = time.monotonic()
        await node.server.stop(0.3)
        assert time.monotonic() - started > 0.2
        report_time(time.monotonic() - started, limit=8)
        with pytest.raises(grpc.aio.AioRpcError):
            await call


async def test_stop_ends_calls_of_await() -> None:
    async with grpc_node() as node:
        node.control.gate = asyncio.Event()
        token = (await node.call("RaftAdmin/Barrier")).operation_token
        waiting = await node.awaiting(token)
        await node.server.stop(30)
        assert "stopping" in (await waiting).error


def test_a_service_needs_a_function_for_each_method() -> None:
    descriptor = rawkv_pb2.DESCRIPTOR.services_by_name["RawKV"]
    with pytest.raises(ValueError, match="RawDelete"):
        service(descriptor, {}, CallLimit(1), authorize=AsyncMock())


@pytest.mark.parametrize("rpcs", [["Check", "Watch"], ["Check", "List", "Watch", "OfTheFuture"]])
async def test_the_server_works_with_a_health_library_that_has_other_rpcs(
    rpcs: list[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    file = FileDescriptorProto.FromString(health_pb2.DESCRIPTOR.serialized_pb)
    known = {method.name: method for method in file.service.pop().method}
    methods = file.service.add(name="Health").method
    for name in rpcs:
        methods.append(known.get(name, known["Check"]))
        methods[-1].name = name
    monkeypatch.setattr(health_pb2, "DESCRIPTOR", DescriptorPool().AddSerializedFile(file.SerializeToString()))
    async with grpc_node() as node:
        assert (await node.call("grpc.health.v1.Health/Check")).status == health_pb2.HealthCheckResponse.SERVING
        missing = "OfTheFuture" if "List" in rpcs else "List"
        with pytest.raises(grpc.aio.AioRpcError) as caught:
            await node.channel.unary_unary(f"/grpc.health.v1.Health/{missing}")(b"")
        assert caught.value.code() == grpc.StatusCode.UNIMPLEMENTED


async def test_the_purge_runs_with_the_server() -> None:
    async with grpc_node() as node:
        await eventually(lambda: node.store.executions)
        assert node.store.executions == 1
        assert isinstance(node.store.view, View)
