"""Carries unary calls between nodes on channels (`network.nodes`), to the handlers that also serve gRPC.

Each call has its own channel, with one message in each direction: a line of JSON, and as many bytes as its `size` says.
The end of the channel cancels the call.
"""

from __future__ import annotations

import asyncio
from collections.abc import Sequence
from contextlib import suppress
from typing import Any, Final, NoReturn, cast

import grpc
import grpc.aio
import orjson

from elastickv.config import Address
from elastickv.errors import Fault, KvError
from elastickv.grpc_api.errors import Context, abort
from elastickv.network.nodes import MonitoredLink, Network
from elastickv.network.tls import Certificate, Tls
from elastickv.network.writing import abort_after_failed_write
from elastickv.process.tasks import cancel

SERVICE: Final = "calls"
POLL_SECONDS: Final = 0.25

Metadata = Sequence[tuple[str, str]]


class _End(asyncio.Protocol):
    """One end of a call's channel, which sends one message and receives one."""

    def __init__(self) -> None:
        self.head: dict[str, Any] = {}
        self.body = bytearray()
        self.arrived: asyncio.Future[bool] = asyncio.get_running_loop().create_future()
        """Resolves to True when the message is complete, or to False if the channel ends first."""
        self.task: asyncio.Task[None] | None = None

    def connection_made(self, transport: asyncio.BaseTransport) -> None:
        self.transport = cast(asyncio.Transport, transport)

    def data_received(self, data: bytes) -> None:
        self.body += data
        if not self.head and b"\n" in data:
            line, _, self.body = self.body.partition(b"\n")
            self.head = orjson.loads(line)
        if len(self.body) == self.head.get("size") and not self.arrived.done():
            self.arrived.set_result(True)

    def connection_lost(self, error: Exception | None) -> None:
        if not self.arrived.done():
            self.arrived.set_result(False)
        if self.task is not None:
            self.task.cancel()

    def send(self, body: bytes, **head: object) -> None:
        try:
            self.transport.writelines((orjson.dumps({**head, "size": len(body)}) + b"\n", body))
        except Exception:
            abort_after_failed_write(self.transport)


async def call_node(
    network: Network, node_id: str, path: str, request: bytes, metadata: Metadata, *, timeout: float, silence: float
) -> bytes:
    """Call a method of another node, and return the response. Raises ConnectionError if nothing was sent, and otherwise
    AioRpcError, as a gRPC call does.

    The call is given up when the node has been silent for `silence` seconds."""
    loop, end = asyncio.get_running_loop(), _End()
    deadline = loop.time() + timeout
    network.open(node_id, SERVICE, end)
    link: MonitoredLink = end.transport.get_extra_info("link")
    try:
        end.send(request, path=path, timeout=timeout, metadata=metadata)
        while not end.arrived.done():
            if loop.time() >= deadline or (link.silent and link.silent_seconds >= silence):
                raise _error(grpc.StatusCode.DEADLINE_EXCEEDED, "no answer in time")
            await asyncio.wait((end.arrived,), timeout=min(POLL_SECONDS, deadline - loop.time()))
    finally:
        end.transport.abort()
    if not end.arrived.result():
        raise _error(grpc.StatusCode.UNAVAILABLE, "the connection has ended")
    if "code" in end.head:
        raise _error(grpc.StatusCode[end.head["code"]], end.head["details"], end.head["metadata"])
    return bytes(end.body)


def _error(code: grpc.StatusCode, details: str, metadata: Metadata = ()) -> grpc.aio.AioRpcError:
    return grpc.aio.AioRpcError(code, grpc.aio.Metadata(), grpc.aio.Metadata(*metadata), details, None)


class NodeContext:
    """The part of gRPC's `ServicerContext` that handlers use, with the caller's address and certificate."""

    def __init__(self, end: _End, tls: Tls | None) -> None:
        self._end = end
        self._deadline: float = asyncio.get_running_loop().time() + end.head["timeout"]
        peer = end.transport.get_extra_info("peername")
        self.client = str(Address(*peer[:2])) if peer else ""
        self.certificate = tls.certificate(end.transport) if tls is not None else Certificate()

    def time_remaining(self) -> float:
        return max(0.0, self._deadline - asyncio.get_running_loop().time())

    def invocation_metadata(self) -> Metadata:
        return cast(Metadata, self._end.head["metadata"])

    async def abort(self, code: grpc.StatusCode, details: str, metadata: Metadata = ()) -> NoReturn:
        self._end.send(b"", code=code.name, details=details, metadata=metadata)
        raise grpc.aio.AbortError


class NodeCalls:
    """Serves the calls of other nodes."""

    def __init__(self, tls: Tls | None) -> None:
        self.handlers: dict[str, Any] = {}
        """The function of each unary method, by its path."""
        self._tls = tls
        self._tasks: set[asyncio.Task[None]] = set()
        self._stopping = False

    def accept(self, node_id: str) -> asyncio.Protocol:
        end = _End()
        end.task = asyncio.create_task(self._serve(end), name=f"call of {node_id}")
        self._tasks.add(end.task)
        end.task.add_done_callback(self._tasks.discard)
        end.task.add_done_callback(lambda _: end.transport.close())
        return end

    async def _serve(self, end: _End) -> None:
        await end.arrived
        context = cast(Context, NodeContext(end, self._tls))
        with suppress(grpc.aio.AbortError):
            if self._stopping:
                await abort(context, KvError(Fault.SHUTTING_DOWN, "this node is stopping; nothing was done"))
            if (handler := self.handlers.get(end.head["path"])) is None:
                await context.abort(grpc.StatusCode.UNIMPLEMENTED, "this node does not know the method")
            end.send(await handler(bytes(end.body), context))

    async def stop(self, grace: float) -> None:
        """Refuse new calls, wait at most `grace` seconds for those in progress, and cancel the rest."""
        self._stopping = True
        if self._tasks:
            await asyncio.wait(self._tasks, timeout=grace)
        await cancel(*self._tasks)
