"""Forwards DynamoDB requests to the leader over gRPC, when this node does not know the leader's DynamoDB address.

An HTTP request goes to the leader as bytes, and the HTTP response comes back as bytes. Each request is sent once;
`kv.replication.forwarding` decides whether it is sent again.

A gRPC call costs much more than a DynamoDB request, so requests share calls: those that arrive in one turn of the event
loop, and those that arrive while `CALLS` calls are in flight. Reads and writes do not share calls: when a call fails,
the outcome of all its writes is unknown, while reads can be repeated.
"""

from __future__ import annotations

import asyncio
from collections.abc import Awaitable, Callable
from dataclasses import dataclass
from typing import Final

from elastickv.errors import Fault, KvError
from elastickv.grpc_api.calls import Callers, Methods, Rpc
from elastickv.grpc_api.errors import Context, Relayed
from elastickv.grpc_api.forwarding import Forwarder, Method
from elastickv.kv.ports import Leader
from elastickv.pb import dynamodb_pb2 as pb

Serve = Callable[[bytes], Awaitable[bytes]]
"""Passes a complete HTTP request to this node's DynamoDB server and returns the complete response."""

CALLS: Final = 2
"""Calls of each kind (reads, writes) that may be in flight to one leader. Further requests wait."""
CALL_BYTES: Final = 1 << 20
"""The requests of one call may have this many bytes together. A larger request has a call of its own."""
CALL_REQUESTS: Final = 256

_CARRY: Final = Method("/elastickv.dynamodb.v1.DynamoDb/Carry", pb.CarryResponse, write=True)


async def no_dynamodb(data: bytes) -> bytes:
    """The `Serve` function of a node without a DynamoDB server."""
    raise KvError(Fault.NOT_LEADER, "this node has no DynamoDB server; the request was not executed")


@dataclass(slots=True)
class _Pending:
    """A request that waits for its response."""

    request: bytes
    deadline: float
    """The deadline of the request, in the time of the event loop."""
    response: asyncio.Future[bytes]


class _Queue:
    """The reads, or the writes, that go to one leader."""

    def __init__(self, forwarder: Forwarder, leader: Leader) -> None:
        self._forwarder = forwarder
        self._leader = leader
        self._waiting: list[_Pending] = []
        self._calls: set[asyncio.Task[None]] = set()
        self._scheduled = False

    def add(self, pending: _Pending) -> None:
        self._waiting.append(pending)
        if not self._scheduled and len(self._calls) < CALLS:
            self._scheduled = True
            asyncio.get_running_loop().call_soon(self._send)

    @property
    def empty(self) -> bool:
        return not self._waiting and not self._calls

    def _send(self) -> None:
        self._scheduled = False
        while self._waiting and len(self._calls) < CALLS:
            batch: list[_Pending] = []
            size = 0
            for pending in self._waiting[:CALL_REQUESTS]:
                if batch and size + len(pending.request) > CALL_BYTES:
                    break
                size += len(pending.request)
                batch.append(pending)
            del self._waiting[: len(batch)]
            task = asyncio.get_running_loop().create_task(
                self._call([pending for pending in batch if not pending.response.done()])
            )
            self._calls.add(task)
            task.add_done_callback(self._ended)

    def _ended(self, task: asyncio.Task[None]) -> None:
        self._calls.discard(task)
        self._send()

    async def _call(self, batch: list[_Pending]) -> None:
        if not batch:
            return
        request = pb.CarryRequest(requests=[pending.request for pending in batch])
        timeout = max(0.0, min(pending.deadline for pending in batch) - asyncio.get_running_loop().time())
        try:
            carried: pb.CarryResponse = await self._forwarder.send(_CARRY, request, self._leader, timeout)
            responses = list(carried.responses)
            if len(responses) != len(batch):
                raise KvError(Fault.OUTCOME_UNKNOWN, f"{self._leader.id} did not answer every request")
        except Relayed as refused:
            _fail(batch, KvError(Fault.OVERLOAD, f"{self._leader.id} refused the call: {refused.details}"))
        except KvError as error:
            _fail(batch, error)
        except BaseException:
            _fail(batch, KvError(Fault.OUTCOME_UNKNOWN, "the call to the leader was cancelled; outcome unknown"))
            raise
        else:
            for pending, response in zip(batch, responses, strict=True):
                if not pending.response.done():
                    pending.response.set_result(response)


def _fail(batch: list[_Pending], error: KvError) -> None:
    for pending in batch:
        if not pending.response.done():
            # Each request has its own exception: one that is raised several times collects all the tracebacks.
            pending.response.set_exception(KvError(error.fault, error.message))


class DynamoDbCarrier:
    """Both ends of forwarding: `carry` sends requests to the leader, `arrived` handles those of other members."""

    def __init__(self, forwarder: Forwarder, serve: Serve) -> None:
        self._forwarder = forwarder
        self._serve = serve
        self._queues: dict[tuple[Leader, bool], _Queue] = {}
        """The queues by leader and by whether their requests write."""

    def methods(self) -> Methods:
        return {"Carry": Rpc(self.arrived, Callers.MEMBERS, audited=False)}

    async def arrived(self, request: pb.CarryRequest, _: Context) -> pb.CarryResponse:
        """Handle requests that another member forwarded."""
        return pb.CarryResponse(responses=await asyncio.gather(*map(self._serve, request.requests)))

    async def carry(self, leader: Leader, request: bytes, *, write: bool, timeout: float) -> bytes:
        """Send a request to the leader once and return its response. Raises KvError, as `execute_at_leader` expects
        it."""
        loop = asyncio.get_running_loop()
        queue = self._queues.get((leader, write))
        if queue is None:
            for key in [key for key, queue in self._queues.items() if queue.empty]:
                del self._queues[key]
            queue = self._queues[leader, write] = _Queue(self._forwarder, leader)
        pending = _Pending(request, loop.time() + timeout, loop.create_future())
        queue.add(pending)
        return await pending.response
